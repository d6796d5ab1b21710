#!/usr/bin/env bash
# Builds programs against Lockstep as its users do: see tests/README.md. The last line is `N passed, N failed`.
# shellcheck disable=SC2317  # `check` calls functions by their names.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
root="$PWD"
here="$root/tests/project/adoption"
[[ $EUID -eq 0 ]] || { echo 'adoption: this needs root, for a copy of the machine that is thrown away' >&2; exit 2; }

folder="$(mktemp -d)"
trap 'rm -rf "$folder"' EXIT
passed=0 failed=0
# Runs one check, and prints its output if it fails.
check() {
  local name="$1" begin="$SECONDS"
  shift
  if ("$@") >"$folder/log" 2>&1 </dev/null; then
    passed=$((passed + 1))
    echo "passed  $name ($((SECONDS - begin)) s)"
  else
    failed=$((failed + 1))
    tail -n 40 "$folder/log"
    echo "FAILED  $name"
  fi
}

# ---- These checks use a copy of Lockstep that is installed into an empty directory.

pkg_config() { PKG_CONFIG_PATH="$folder/installed/lib/pkgconfig" pkg-config "$@"; }

headers_stand_alone() {
  printf '%s\0' "$folder"/installed/include/lockstep/*.h |
    xargs -0 -n 1 -P "$(nproc)" g++ -std=c++23 -Wall -Wextra -Werror -fsyntax-only -x c++ -I "$folder/installed/include"
}
# Links every object file of each installed library, so that the link fails if its pkg-config file omits a
# dependency.
libraries_are_whole() {
  local file name
  echo 'int main() {}' >"$folder/nothing.cc"
  for file in "$folder"/installed/lib/pkgconfig/*.pc; do
    name="$(basename "$file" .pc)"
    # shellcheck disable=SC2046  # pkg-config's output must be split into separate flags.
    g++ "$folder/nothing.cc" -o "$folder/nothing" "-L$folder/installed/lib" -Wl,--whole-archive "-l${name/-/_}" \
      -Wl,--no-whole-archive $(pkg_config --libs "$name")
  done
}
needs_abseil_alone() { ! pkg_config --libs "$1" | tr ' ' '\n' | grep -vE '^(-L.*|-llockstep_.*|-labsl_.*|-latomic|-lrt|-Wl,.*|)$'; }
with_cmake() {
  cmake -S "$here" -B "$folder/cmake" -DCMAKE_PREFIX_PATH="$folder/installed"
  cmake --build "$folder/cmake"
  "$folder/cmake/colours" "$folder/colours1"
  "$folder/cmake/standby" fuzz --start-seed=1 --seeds=5 --output="$folder"
  "$folder/cmake/scheduler" "$folder/scheduler"
  "$folder/cmake/total" fuzz --start-seed=1 --seeds=20 --output="$folder"
}
with_pkg_config() {
  # shellcheck disable=SC2046
  g++ -std=c++23 "$here/colours.cc" -o "$folder/colours" $(pkg_config --cflags --libs lockstep-kv lockstep-check)
  "$folder/colours" "$folder/colours2"
}
readme_example_runs() {
  awk '/^```/ { on = $0 == "```cpp"; next } on' README.md >"$folder/readme.cc"
  cd "$folder"
  # shellcheck disable=SC2046
  g++ -std=c++23 -Wall -Wextra -Werror readme.cc -o readme $(pkg_config --cflags --libs lockstep-kv_server) &&
    [[ $(./readme) == red ]]
}
needs_no_rocksdb() { ! pkg_config --libs "$1" | grep rocksdb; }
programs_run() {
  "$folder/installed/bin/lockstep" fuzz --start-seed=1 --seeds=20 --output="$folder"
  "$folder/installed/bin/lockstep" check "$root/spec/linearizability/tests/histories/register.edn"
  "$folder/installed/bin/lockstepd" --version
}
# Runs the shell commands $1 on a machine that has only Debian's shared libraries.
on_stock_debian() {
  unshare --mount --pid --fork --kill-child "$here/throwaway.sh" "$folder" "$here/stock_libraries.sh" bash -euc "$1"
}
programs_run_on_debian() {
  on_stock_debian "cd '$folder'; installed/bin/lockstepd --version; installed/bin/lockstep fuzz --start-seed=1 --seeds=5"
}
# This shows that the check above can fail: the daemon does not start there without the libraries that came with it.
lone_program_fails_on_debian() {
  install -D "$folder/installed/bin/lockstepd" "$folder/lone/bin/lockstepd"
  on_stock_debian "'$folder/lone/bin/lockstepd' --version 2>&1 | grep 'GLIBCXX_.* not found'"
}
debian_has_gcc_16() { dpkg --compare-versions "$(dpkg-query -W -f='${Version}\n' libstdc++6 | head -n 1)" ge 16; }
# Prints the counts of 30 simulated runs, without their duration and command line. $1 is the program.
seed_results() {
  "$1" fuzz --start-seed=1 --seeds=30 --output="$folder" --json | python3 -m json.tool | grep -vE '"(seconds|again)"'
}
# ./run fuzz builds a smaller simulator, without the key-value store. Its failures must replay in the complete one.
small_simulator_agrees() {
  seed_results ./run >"$folder/small" && seed_results "$folder/installed/bin/lockstep" | diff - "$folder/small"
}
# Succeeds if the directory $1 has README.md and every file of docs/, unchanged.
has_manual() {
  local models=spec/linearizability/declared/examples
  cmp README.md "$1/README.md" && diff -r --exclude=BUILD.bazel docs "$1/docs" && diff -r "$models" "$1/$models" &&
    [[ -x $1/examples/starter/adapter.py ]]
}
packages_have_manual() {
  local name
  for name in lockstep lockstepd liblockstep-dev; do
    dpkg-deb --extract .build/packages/"$name"_*.deb "$folder/$name" || return
    has_manual "$folder/$name/usr/share/doc/$name/manual" || return
  done
}

check 'installs into an empty folder' ./run install --prefix="$folder/installed"
check 'the manual is installed' has_manual "$folder/installed/share/doc/lockstep/manual"
check 'each header compiles alone' headers_stand_alone
check 'each library is whole' libraries_are_whole
check 'lockstep-core needs Abseil alone' needs_abseil_alone lockstep-core
check 'lockstep-check needs Abseil alone' needs_abseil_alone lockstep-check
check 'a program with CMake' with_cmake
check 'a program with pkg-config' with_pkg_config
check 'the example in README.md' readme_example_runs
check 'lockstep-kv_client needs no RocksDB' needs_no_rocksdb lockstep-kv_client
check 'the programs run from there' programs_run
check "they run with Debian's own libraries" programs_run_on_debian
debian_has_gcc_16 || check 'a program fails there without its lib directory' lone_program_fails_on_debian
check './run fuzz gives the same runs as the installed program' small_simulator_agrees

# ---- These checks run the quick start exactly as it is documented.

# Prints the commands under the given headings of examples/README.md.
commands() {
  local title
  for title in "$@"; do
    awk -v title="## $title" '
      /^## / { on = $0 == title }
      on && /^    / { print substr($0, 5); found = 1 }
      END { exit !found }' examples/README.md || { echo "no commands under '$title'" >&2; return 1; }
  done
}
# Runs the commands of the quick start guide, up to and including its "Kill the leader" section, in a throwaway
# overlay of the root file system. $1 is the heading of the build instructions to use.
with_packages() {
  local home
  home="$(mktemp -d "$folder/home-XXX")"
  {
    echo "set -euo pipefail; export HOME='$home'; cd '$root/.build/packages'"
    # The stand-in for sudo answers apt's prompts as a user would, and sleeps are tripled for slow machines.
    # shellcheck disable=SC2016
    echo 'sudo() { DEBIAN_FRONTEND=noninteractive "$@" < <(yes); }; sleep() { command sleep "$((3 * $1))"; }'
    commands Install Write "$1" Run 'Kill the leader'
    echo 'grep -lx 42 answers*'
  } >"$folder/page.sh"
  unshare --mount --pid --fork --kill-child "$here/throwaway.sh" "$folder" bash "$folder/page.sh"
}
# Builds the example with Bazel. The build shares the project's disk cache, because the object files of the external
# repository @lockstep do not depend on where it is checked out.
with_bazel() {
  local title="$1" lockstep="$2"
  mkdir -p "$folder/bazel"
  cp examples/counter.cc "$folder/bazel"
  echo 'build --disk_cache=~/.cache/lockstep-bazel' >"$folder/bazel/.bazelrc"
  commands "$title" >"$folder/page.sh"
  cd "$folder/bazel"
  rm -f counter
  LOCKSTEP="$lockstep" bash -euo pipefail "$folder/page.sh"
  ./counter 1 data 127.0.0.1:0 </dev/null
}

check 'packages are made' ./run package
check 'each package has the manual' packages_have_manual
check 'the daemon from its package' unshare --mount --pid --net --fork --kill-child "$here/throwaway.sh" "$folder" \
  "$here/stock_libraries.sh" "$here/daemon.sh" "$(echo "$root"/.build/packages/lockstepd_*.deb)"
check 'the tool from its package' on_stock_debian \
  "cd '$folder'; apt-get install -y -q '$root'/.build/packages/lockstep_*.deb; lockstep fuzz --start-seed=1 --seeds=5"
check 'the quick start with CMake' with_packages 'Build with CMake'
check 'the quick start with pkg-config' with_packages 'Build with pkg-config'
check 'the quick start with Bazel, by path' with_bazel 'Build with Bazel' "$root"
git clone -q --bare . "$folder/lockstep.git"
git -C "$folder/lockstep.git" update-ref refs/heads/main "$(git rev-parse HEAD)"
check 'the quick start with Bazel, by URL' with_bazel 'Build with Bazel, by URL' "file://$folder/lockstep.git"
output_base="$(cd "$folder/bazel" && bazel info output_base 2>/dev/null)"
(cd "$folder/bazel" && bazel shutdown)
rm -rf "$output_base"

echo "$passed passed, $failed failed"
exit "$((failed > 0))"
