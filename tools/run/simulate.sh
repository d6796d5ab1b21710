# These are the verbs of ./run that simulate and check.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

run_program() {
  build_binary //cli:lockstep lockstep
  LOCKSTEP_RUN="$0" exec "$state/lockstep" "$@"
}

run_harness() {
  build_small //cli:lockstep-harness lockstep-harness
  LOCKSTEP_RUN="$0" exec "$state/lockstep-harness" "$@"
}

has_adapter_option() { [[ " $* " =~ \ --adapter[=\ ] ]]; }

# Returns true if the file $1 is a trace or a result file of an adapter's campaign. Both say so near their beginning.
is_of_adapter() {
  [[ -f $1 && -r $1 ]] || return 1
  local pattern='^[{]"plan":.*"stack":"adapter"'
  if cmp -s -n 15 -- "$1" <(echo 'lockstep trace '); then pattern='lockstep-adapter [0-9]+ '; fi
  LC_ALL=C grep -qaE "$pattern" <(head -c 65536 -- "$1")
}

# Runs the verb $1 on files, or on directories of result files. It builds only the harness if they are an adapter's.
run_on_files() {
  local argument file
  for argument in "${@:2}"; do
    for file in "$argument" "$argument"/*.result; do
      if is_of_adapter "$file"; then run_harness "$@"; fi
    done
  done
  if has_adapter_option "$@"; then run_harness "$@"; fi
  run_program "$@"
}

# Builds only the history checker, unless an argument may be the recording of a cluster member.
run_check() {
  local argument
  for argument in "$@"; do
    if [[ -d $argument && -n $(find -H "$(realpath -- "$argument")" -name '*.recording' -print -quit) ]] ||
      [[ $argument == *.recording ]] || { [[ -f $argument ]] && cmp -s -n 15 -- "$argument" <(echo 'lockstep trace '); }; then
      run_program check "$@"
    fi
  done
  build_small //cli/check:lockstep-check lockstep-check
  exec "$state/lockstep-check" check "$@"
}

run_fuzz() {
  # Only this verb is built, and the larger stacks only if they are asked for.
  local program=lockstep-fuzz-full
  if [[ " $* " =~ \ --stack[=\ ]service\  ]]; then program=lockstep-fuzz-nodes; fi
  if [[ " $* " =~ \ --stack[=\ ](member|multi)\  ]]; then program=lockstep-fuzz; fi
  case " $* " in
    *' --guided '*) run_guided "$@" ;;
    *' --optimized '*) run_optimized "${program/full/nodes}" "$@" ;;
    *)
      if has_adapter_option "$@"; then run_harness fuzz "$@"; fi
      build_binary "//cli:$program" "$program"
      LOCKSTEP_RUN="$0" exec "$state/$program" fuzz "$@"
      ;;
  esac
}

# Runs the simulator $1 as built with profile-guided optimization, and builds it first if the sources have changed.
run_optimized() {
  local target="//cli:$1" program="$state/$1-optimized" argument sources
  local -a arguments=()
  for argument in "${@:2}"; do [[ $argument == --optimized ]] || arguments+=("$argument"); done
  install_packages
  sources="$(source_fingerprint)"
  if [[ ! -x $program || ! -f $program.stamp || $(<"$program.stamp") != "$sources" ]]; then
    say "Building $program (this takes 15 to 40 minutes on two cores)"
    TARGET='' "$root/tools/optimize.sh" "$program" "$target" "${library_options[@]}" >"$state/optimize.log" 2>&1 ||
      die 1 "the optimized build failed (full log: $state/optimize.log)"
    echo "$sources" >"$program.stamp"
  fi
  LOCKSTEP_RUN="$0" exec "$program" fuzz "${arguments[@]}"
}

# Coverage-guided: libFuzzer decides the draws. Inputs that reach new situations are kept from one start to the next.
run_guided() {
  local folder="$state/guided" argument
  local -a arguments=()
  for argument in "$@"; do
    case "$argument" in
      --guided) ;;
      --minutes=*) arguments+=("-max_total_time=$(awk -v m="${argument#*=}" 'BEGIN { printf "%d", m * 60 }')") ;;
      -*) arguments+=("$argument") ;;
      *) die 2 'usage: ./run fuzz --guided [--minutes=M] [--stack=core|full] [--traces=DIR] [libFuzzer arguments]' ;;
    esac
  done
  build_fuzzer //sim/guided:guided_fuzzer guided "$folder/fuzzer"
  mkdir -p "$folder/corpus"
  # libFuzzer says how it goes on standard error; the goals come last, on standard output.
  exec "$folder/fuzzer" -max_len=4096 -dict="$root/sim/guided/guided.dict" -artifact_prefix="$folder/" \
    --traces="$PWD" "${arguments[@]}" "$folder/corpus" "$root/sim/guided/corpus"
}

run_adapters() {
  local name from="$root/examples/adapters" to="$state/adapters"
  [[ $# -gt 0 ]] || set -- core libraft etcd pysyncobj
  mkdir -p "$to"
  for name in "$@"; do
    case "$name" in
      core)
        build_binary //examples/adapters:core_adapter core_adapter
        cp -f "$state/core_adapter" "$to/core"
        ;;
      libraft)
        install_packages libraft-dev
        "${CC:-gcc}" -O2 -Wall -o "$to/libraft" "$from/libraft_adapter.c" -lraft
        ;;
      etcd)
        install_packages golang-go golang-etcd-server-dev
        GO111MODULE=off GOPATH=/usr/share/gocode go build -o "$to/etcd" "$from/etcd_adapter.go"
        ;;
      pysyncobj)
        install_packages python3-pysyncobj
        cp -f "$from/pysyncobj_adapter.py" "$to/pysyncobj"
        ;;
      *) die 2 "no adapter '$name'; choose from core, libraft, etcd and pysyncobj" ;;
    esac
    echo "$0 fuzz --adapter=$(realpath --relative-base=. "$to/$name")"
  done
}

run_demo() {
  # What it refuses is refused before anything is built.
  case "$*" in '' | --output[=\ ]?*) build_binary //examples/standby:fuzz standby-fuzz ;; esac
  STANDBY_FUZZ="$state/standby-fuzz" exec "$root/examples/standby/demo.py" "$@"
}
