#!/usr/bin/env bash
# Builds the simulator with profile-guided and link-time optimization, for `./run fuzz --optimized`. It needs g++.
#
#   optimize.sh OUTPUT SIMULATOR [BAZEL_OPTION...]
#
# SIMULATOR is //cli:lockstep-fuzz or //cli:lockstep-fuzz-nodes. The script builds it with instrumentation, runs it with
# each --stack setting to collect a profile, and builds it again with that profile, as OUTPUT. All checks stay on. If
# TARGET is set, the second build makes that program instead, for example //server/sim/service:sim_benchmark.
set -euo pipefail
shopt -s inherit_errexit
output="$(readlink -m "${1:?usage: optimize.sh OUTPUT SIMULATOR [BAZEL_OPTION...]}")"
simulator="${2:?the simulator is missing}"
options=("${@:3}")
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."

base="$HOME/.cache/lockstep-bazel-optimized"
hot='^//(base|core|extras|kvsm|runtime|server|sim|spec)[/:]'
# Apart from the profile options, both builds use the same options, because a profile fits only identical code.
common=-fomit-frame-pointer
declare -A training_seeds=([core]=400 [full]=400 [service]=300)
if [[ $simulator == //cli:lockstep-fuzz ]]; then training_seeds+=([member]=150 [multi]=150); fi

# Builds the target $1 with the remaining options, and prints the path of the program.
build() {
  local path="${1#//}"
  bazel --batch "--output_base=$base" build --color=no --curses=no --symlink_prefix=/ "${options[@]}" "${@:2}" \
    "$1" </dev/null >&2
  echo "$base"/execroot/*/bazel-out/*-opt/bin/"${path/://}"
}

# Bazel does not track the profile. Its directory is therefore named after the instrumented program, and is part of the
# compiler's command line, so that a new profile makes Bazel compile again.
instrumented="$(build "$simulator" "--per_file_copt=$hot@$common,-fprofile-generate=/profile" --linkopt=-fprofile-generate)"
profile="$base.profiles/$(cksum <"$instrumented" | tr ' ' -)"
if [[ ! -d $profile ]]; then
  rm -rf "$base.profiles"
  mkdir -p "$profile.new"
  for stack in "${!training_seeds[@]}"; do
    # The profile counters are not atomic, so the runs use one thread. A property violation (exit status 1) is ignored
    # here, because the fuzzing run that follows the build reports violations.
    GCOV_PREFIX="$profile.new" GCOV_PREFIX_STRIP=1 "$instrumented" fuzz "--stack=$stack" --start-seed=1000000 \
      "--seeds=${training_seeds[$stack]}" --jobs=1 --keep-going "--output=$profile.new" >&2 || [[ $? -eq 1 ]]
  done
  mv "$profile.new" "$profile"
fi
# Without -u, gold does not link the part of libgcc that detects the CRC instructions.
optimized="$(build "${TARGET:-$simulator}" \
  "--per_file_copt=$hot@$common,-flto,-fprofile-use=$profile,-fprofile-correction,-Wno-missing-profile" \
  "--linkopt=-flto=$(nproc)" --linkopt=-O2 --linkopt=-Wl,-u,__cpu_model)"
cp -f "$optimized" "$output"
