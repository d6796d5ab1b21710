#!/usr/bin/env bash
# Builds the simulator with profile-guided and link-time optimization, for `./run fuzz --optimized`. It needs g++.
#
#   optimize.sh OUTPUT TARGET [BAZEL_OPTION...]
#
# The script builds an instrumented simulator, runs seeds of every stack to collect a profile, and then builds TARGET
# with that profile as OUTPUT. Assertions and all checks stay on.
set -euo pipefail
shopt -s inherit_errexit
output="$(readlink -m "${1:?usage: optimize.sh OUTPUT TARGET [BAZEL_OPTION...]}")"
target="${2:?the target is missing}"
options=("${@:3}")
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."

base="$HOME/.cache/lockstep-bazel-optimized"
hot='^//(client|core|kvsm|runtime|server|sim|spec)[/:]'
# The profile is valid only for the code that was measured, so both builds use the same options otherwise.
common=-fomit-frame-pointer
declare -A training_seeds=([core]=400 [full]=400 [service]=300 [member]=60 [multi]=60)

# Builds the target $1 with the remaining options, and prints the path of the program.
build() {
  local path="${1#//}"
  bazel --batch "--output_base=$base" build --color=no --curses=no --symlink_prefix=/ "${options[@]}" "${@:2}" \
    "$1" </dev/null >&2
  echo "$base"/execroot/*/bazel-out/*-opt/bin/"${path/://}"
}

# Bazel does not track the profile. Its directory is therefore named after the instrumented program, and is part of the
# compiler's command line, so that a new profile makes Bazel compile again.
instrumented="$(build //cli:lockstep-fuzz "--per_file_copt=$hot@$common,-fprofile-generate=/profile" --linkopt=-fprofile-generate)"
profile="$base.profiles/$(cksum <"$instrumented" | tr ' ' -)"
if [[ ! -d $profile ]]; then
  rm -rf "$base.profiles"
  mkdir -p "$profile.new"
  for stack in "${!training_seeds[@]}"; do
    # The counters are not atomic, so the runs use one thread.
    GCOV_PREFIX="$profile.new" GCOV_PREFIX_STRIP=1 "$instrumented" fuzz "--stack=$stack" --start-seed=1000000 \
      "--seeds=${training_seeds[$stack]}" --jobs=1 "--output=$profile.new" >&2
  done
  mv "$profile.new" "$profile"
fi
optimized="$(build "$target" "--per_file_copt=$hot@$common,-flto,-fprofile-use=$profile,-fprofile-correction,-Wno-missing-profile" \
  "--linkopt=-flto=$(nproc)" --linkopt=-O2)"
cp -f "$optimized" "$output"
