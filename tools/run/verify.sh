# These are the verbs of ./run that test and verify Lockstep itself.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

run_tests() {
  local argument status=0 tier=quick selected what previous=''
  local -a targets=() options=() report=()
  for argument in "$@"; do
    case "$argument" in
      //* | -//*) targets+=("$argument") ;;
      --all) tier=complete ;;
      --) ;;
      -*) options+=("$argument") ;;
      *)
        # A word after an option without = is its value, unless it looks like a label.
        if [[ $previous == -[^/]* && $previous != *=* && ! $previous =~ ^--(all)?$ && ! $argument =~ ^[[:alnum:]_/]*(:|/\.\.\.) ]]; then
          options+=("$argument")
        else
          targets+=("//$argument")
        fi
        ;;
    esac
    previous="$argument"
  done
  what="${targets[*]}"
  if [[ ${#targets[@]} -eq 0 && $tier == quick ]]; then
    mapfile -t targets < <(grep -E '^-?//' "$root/tests/quick_tier.txt")
    what='the quick tier'
  elif [[ ${#targets[@]} -eq 0 || $tier == complete && ${targets[0]} == -* ]]; then
    targets=(//... "${targets[@]}")
    what="${targets[*]}"
  else
    tier=chosen
  fi
  install_test_packages
  if [[ $tier == complete ]]; then install_packages golang-etcd-server-dev; fi # //tests/load:bench_test needs it.
  say "Building and testing $what${options[*]:+ ${options[*]}}"
  selected="$(query_of_patterns "${targets[@]}")"
  if [[ $tier == quick ]]; then
    selected="tests($selected)"
    options=(--build_tests_only "${options[@]}")
    report=("$state/left_out.txt")
    (exec_bazel query "tests($(query_of_patterns //...)) - $selected") >"${report[0]}" 2>/dev/null || true
  fi
  # A query cannot tell which targets a filter leaves.
  if [[ ${options[*]} != *_filters* ]]; then plan_progress "$selected"; fi
  bazel_logged test "--test_env=PATH=$test_path" "${options[@]}" --color=no --test_summary=short -- "${targets[@]}" || status=$?
  if [[ $status -ne 0 || ${options[*]} =~ --test_output[=\ ](all|streamed) ]]; then bazel_messages; fi
  if ((status == 8)); then die 130 'the tests were interrupted'; fi
  if ((status == 2)) || grep -qE "^ERROR: Skipping '.*': no (such (target|package)|targets found)" "$state/bazel.log"; then
    die 2 'Bazel has rejected an option or a target; see ./run test --help'
  fi
  bazel_results | "$root/tools/test_report.py" "$root/bazel-testlogs" "$status" "${options[*]}" "${report[@]}" || ((status)) || status=1
  exit "$status"
}

run_lint() {
  install_packages clang-format clang-tidy-22 shellcheck
  # Python is rare here: its tools come with the first file.
  if [[ -n $(git -C "$root" ls-files '*.py') ]]; then install_packages flake8 mypy; fi
  exec "$root/tools/lint.sh" "$@"
}

run_prove() {
  # Coq takes about 1 GB, so no other verb installs it.
  install_packages coq ocaml-nox libzarith-ocaml-dev clang-22 patch
  exec "$root/tools/prove.sh" "$@"
}

# TLC is the user's own: $TLA2TOOLS_JAR, and $COMMUNITY_MODULES_JAR where that TLC has no Json module. Nothing else
# needs it.
run_tlc() {
  local name="${1:-}" module=MC config work="$state/tlc"
  if [[ -z $name || ! -f $root/spec/MC$name.cfg && ! ( -f $root/spec/$name.cfg && -f $root/spec/$name.tla ) ]]; then
    if [[ -n $name ]]; then say "run: no configuration '$name'"; fi
    echo 'usage: ./run tlc NAME [TLC arguments] for spec/MCNAME.cfg, or ./run tlc Trace FILE.ndjson. NAME is one of:'
    (cd "$root/spec" && printf '  %s\n' Founding.cfg Identity.cfg LeaderLease.cfg SessionLease.cfg Silence.cfg MC*.cfg | sed 's/MC//; s/\.cfg//')
    exit 2
  fi
  [[ -n ${TLA2TOOLS_JAR:-} ]] ||
    die 2 'TLC is not part of Lockstep: set TLA2TOOLS_JAR to a tla2tools.jar (https://github.com/tlaplus/tlaplus/releases)'
  [[ -f $TLA2TOOLS_JAR ]] || die 2 "TLA2TOOLS_JAR=$TLA2TOOLS_JAR is not a file"
  command -v java >/dev/null || die 2 'TLC needs a Java runtime, but java is not on the PATH'
  shift
  rm -rf "$work"
  mkdir -p "$work"
  config="$root/spec/MC$name.cfg"
  if [[ ! -f $config ]]; then module="$name" config="$root/spec/$name.cfg"; fi
  if [[ $name == Trace ]]; then
    [[ -f ${1:-} ]] || die 2 "./run tlc Trace FILE: there is no file '${1:-}'; ./run replay --tla=FILE writes one"
    cp "$1" "$work/trace.ndjson"
    shift
  fi
  # One worker: only then are the levels exact.
  cd "$work" && exec java -XX:+UseParallelGC -cp "$TLA2TOOLS_JAR${COMMUNITY_MODULES_JAR:+:$COMMUNITY_MODULES_JAR}" \
    tlc2.TLC -workers 1 -noGenerateSpecTE -metadir "$work" -config "$config" "$@" "$root/spec/$module.tla"
}

run_zoo() {
  install_packages patch
  exec "$root/tests/mutants/zoo.sh" "$@"
}

run_coverage() {
  install_packages
  exec "$root/tools/coverage.py" "$@"
}

run_fuzz_bytes() {
  local kind="${1:-}" label folder
  case "$kind" in
    codec) label=//runtime/codec:codec_fuzzer ;;
    log) label=//runtime/storage/wal:log_fuzzer ;;
    snapshot) label=//runtime/storage/snapshots:snapshot_fuzzer ;;
    gateway | jwt | client | zookeeper | bbolt | etcd_wal | shared_log | zookeeper_files) label="//tests/fuzzers:${kind}_fuzzer" ;;
    *) die 2 'usage: ./run fuzz-bytes codec|log|snapshot|gateway|jwt|client|zookeeper|bbolt|etcd_wal|shared_log|zookeeper_files [libFuzzer arguments]' ;;
  esac
  folder="$state/fuzz-bytes/$kind"
  mkdir -p "$folder/corpus"
  build_fuzzer "$label" fuzzer "$folder/fuzzer"
  if [[ $label == //tests/fuzzers:* ]]; then
    build_binary "//tests/fuzzers:${kind}_seeds" "${kind}_seeds"
    "$state/${kind}_seeds" "$folder/seeds"
  else
    build_binary //tests/fuzzers/seeds:byte_seeds byte_seeds
    "$state/byte_seeds" "$kind" "$folder/seeds"
  fi
  local source="$root/${label#//}"
  cd "$folder" || exit
  # No weighing of rare features and no look for leaks after each input: both cost more than most inputs themselves.
  exec ./fuzzer -entropic=0 -detect_leaks=0 "-dict=${source%:*}/$kind.dict" "${@:2}" corpus seeds
}

run_browser() {
  build_binary //cli:lockstep lockstep
  exec "$root/tests/sim/browser/browser.sh" "$state/lockstep" "$@"
}
