# This part of ./run calls Bazel, and keeps the built programs in $state.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

# Replaces the calling subshell with Bazel. However this script ends, Bazel is told to cancel its command.
exec_bazel() {
  cd "$root" && exec setpriv --pdeathsig TERM bazel "$@" </dev/null
}

# Prints a query for the targets that the patterns $1... select on a command line, where wildcards omit manual targets.
query_of_patterns() {
  local pattern operator query='set()'
  for pattern in "$@"; do
    operator=+
    if [[ $pattern == -* ]]; then operator=- pattern="${pattern#-}"; fi
    query+=" $operator ('$pattern'"
    if [[ $operator == + && $pattern =~ (\.\.\.|:all|:\*)$ ]]; then query+=" - attr(tags, manual, '$pattern')"; fi
    query+=')'
  done
  echo "$query"
}

# Lists the rules that the targets of the query $1 need, so that the next Bazel run can say how much of it remains.
plan_progress() {
  (exec_bazel query --noimplicit_deps --output=xml "kind('^cc_|_test rule', deps($1))") >"$state/bazel.plan" 2>/dev/null || true
}

# Runs Bazel with its output in $state/bazel.log. Returns Bazel's exit status.
bazel_logged() {
  local -a results
  rm -f "$state/bazel.events"
  set +e
  (exec_bazel "$1" --color=no --curses=no --show_progress_rate_limit=1 --progress_report_interval=5 "${library_options[@]}" \
    --build_event_text_file="$state/bazel.events" "${@:2}" 2>&1) |
    tee -i "$state/bazel.log" | "$root/tools/progress.py" "$state/bazel.plan" "$root/bazel-bin" "$state/bazel.events"
  results=("${PIPESTATUS[@]}")
  rm -f "$state/bazel.plan"
  set -e
  return "${results[0]}"
}

# Prints what the last Bazel run said, less its progress.
bazel_messages() {
  grep -avE '^(Loading|Analyzing|INFO:|Starting local|\[[0-9,]+ / |FAIL:|FAILED:|WARNING: errors encountered|There were tests whose)|^Executed [0-9]+ out of|^Use --sandbox_debug|^//|^  .*/test\.log$|^  Stats over|^ *$' \
    "$state/bazel.log" || true
}

# Prints the lines of the last Bazel run's summary, one per test target: `LABEL STATUS …`.
bazel_results() {
  awk '/^====================/ { n = 0 }
       /^\/\/[^ ]+ +(\([^)]*cached\) )?[A-Z]/ { line[++n] = $0 }
       END { for (i = 1; i <= n; i++) print line[i] }' "$state/bazel.log"
}

# A number that changes with any file that a build could read.
source_fingerprint() {
  find "$root" \( -name .git -o -name .build -o -name 'bazel-*' \) -prune -o -type f \
    \( -path "$root/*/*" -o -name WORKSPACE -o -name BUILD.bazel -o -name .bazelrc \) \
    ! -name '*.md' ! -name '*.trace' -printf '%P %s %T@\n' | LC_ALL=C sort | cksum
}

# Builds the Bazel binary $1 as $state/$2, unless nothing has changed since.
build_binary() {
  local target="$1" name="$2" stamp="$state/$2.stamp" status=0 sources
  install_packages
  sources="$target $(source_fingerprint)"
  [[ -x $state/$name && -f $stamp && $(<"$stamp") == "$sources" ]] && return
  if [[ ! -x $state/$name ]]; then say "Building $target"; fi
  plan_progress "$target"
  bazel_logged build "$target" || status=$?
  if [[ $status -ne 0 ]]; then
    bazel_messages >&2
    die "$status" "the build of $target failed (full log: $state/bazel.log)"
  fi
  local built="${target#//}"
  [[ $built == *:* ]] || built+=":${built##*/}"
  cp -f "$root/bazel-bin/${built/://}" "$state/$name.new"
  mv -f "$state/$name.new" "$state/$name"
  echo "$sources" >"$stamp"
}

# Builds the Bazel binary $1 as $state/$2 too, but installs only the packages of the small programs.
build_small() {
  # shellcheck disable=SC2034  # install_packages reads it.
  local is_small=true
  build_binary "$@"
}

# Builds the libFuzzer target $1 with the options of --config=$2 as $3: with clang, in a build that leaves the other one
# alone.
build_fuzzer() {
  local label="$1" config="$2" to="$3" base="$HOME/.cache/lockstep-bazel-clang" path="${1#//}"
  install_packages clang-22 libclang-rt-22-dev
  mkdir -p "${to%/*}"
  say "Building $label with clang (a first build takes 5 to 20 minutes on two cores)"
  local -a options
  mapfile -t options < <("$root/tools/cc/clang_options.sh")
  (cd "$root" && bazel --output_base="$base" build --config="$config" "${options[@]}" --symlink_prefix=/ "$label" </dev/null >"$state/bazel.log" 2>&1) ||
    die 1 "the build failed (full log: $state/bazel.log)"
  cp -f "$base/execroot/lockstep/bazel-out/k8-opt/bin/${path/://}" "$to"
  (cd "$root" && bazel --output_base="$base" shutdown)
}
