#!/usr/bin/env bash
# ./run platforms: the slow checks of other build systems, libraries and processors. See tests/README.md.
#
#   ./run platforms [CHECK...]
# shellcheck disable=SC2317  # The loop at the end calls the checks by their names.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
root="$PWD"
# The directory is outside the repository, where Bazel does not take the checks' BUILD files for its own.
work="$HOME/.cache/lockstep-platforms"
checks=(cmake harness module no_dpkg static arm_crc clang aarch64 newest debian13)

# shellcheck source=tests/project/platforms/toolchains.sh
source tests/project/platforms/toolchains.sh

install_debian() {
  dpkg-query -s "$@" >/dev/null 2>&1 && return
  echo "Installing from Debian: $*"
  if [[ $EUID -eq 0 ]]; then tools/apt_install.sh "$@"; else sudo tools/apt_install.sh "$@"; fi
}

# Prints the directory of a conda-forge environment with Bazel 7 and the Abseil that comes with it.
conda_prefix() {
  local prefix="${LOCKSTEP_CONDA_PREFIX:-$HOME/.cache/lockstep-conda}"
  [[ -x $prefix/bin/bazel ]] || micromamba create -y -q -p "$prefix" -c conda-forge bazel=7.7.1 >&2
  echo "$prefix"
}

# Checks that a sample CMake project can fetch this repository's HEAD commit, link Lockstep::node into a shared
# library, and build without RocksDB.
check_cmake() {
  install_debian cmake
  cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(counter CXX)
include(FetchContent)
FetchContent_Declare(lockstep GIT_REPOSITORY "file://$root" GIT_TAG $(git -C "$root" rev-parse HEAD))
FetchContent_MakeAvailable(lockstep)
add_library(counter_library SHARED "$root/examples/counter.cc")
target_link_libraries(counter_library PRIVATE Lockstep::node)
target_link_options(counter_library PRIVATE -Wl,--no-undefined)
file(WRITE "\${PROJECT_BINARY_DIR}/empty.cc" "")
add_executable(counter "\${PROJECT_BINARY_DIR}/empty.cc")
target_link_libraries(counter counter_library)
END
  cmake -B build -DLOCKSTEP_WITHOUT=rocksdb | tee configure.log
  grep 'Lockstep::disk is left out' configure.log
  cmake --build build --parallel "$(nproc)"
  { sleep 3 && echo 40 && echo 2; } | build/counter 1 data 127.0.0.1:0 | grep -x 42
}

# Checks the CMake build and the static build of lockstep-harness with the starter. For CMake, pkg-config finds only
# the harness's own libraries.
check_harness() {
  local module program
  install_debian cmake
  mkdir pkgconfig
  for module in CLI11 nlohmann_json protobuf zlib; do
    cp "$(pkg-config --variable=pcfiledir "$module")/$module.pc" pkgconfig
  done
  PKG_CONFIG_LIBDIR="$PWD/pkgconfig" cmake -S "$root" -B build | tee configure.log
  grep 'the program lockstep is left out' configure.log
  cmake --build build --parallel "$(nproc)" --target lockstep-harness
  "$root/run" package --harness
  if ldd "$root/.build/packages/lockstep-harness"; then return 1; fi
  for program in "$PWD/build" "$root/.build/packages"; do
    TEST_TMPDIR="$PWD" env -C "$root" examples/starter/starter_test.sh "$program/lockstep-harness"
  done
}

# Another module builds with Bazel 7. Empty modules stand in for those of Bazel's registry, so nothing is downloaded.
check_module() {
  local bazel name
  local -a options=(--noenable_workspace --lockfile_mode=off "--registry=file://$PWD/registry")
  bazel="$(conda_prefix)/bin/bazel"
  export JAVA_HOME="${bazel%/bin/*}/lib/jvm"
  mkdir -p registry user
  for name in apple_support buildozer platforms protobuf rules_cc rules_java rules_license rules_proto rules_python zlib; do
    mkdir -p "modules/$name"
    echo "module(name = \"$name\")" >"modules/$name/MODULE.bazel"
    touch "modules/$name/BUILD"
    options+=("--override_module=$name=$PWD/modules/$name")
  done
  mkdir modules/rules_{cc/cc,license/rules,python/python}
  touch modules/rules_{cc/cc,license/rules,python/python}/BUILD
  cp "$root/third_party/shims/rules_cc_defs.bzl" modules/rules_cc/cc/defs.bzl
  echo 'def license(**arguments): pass' >modules/rules_license/rules/license.bzl
  for name in py_binary py_library py_test; do
    echo "def $name(**arguments): native.$name(**arguments)"
  done >modules/rules_python/python/defs.bzl
  cd user
  touch MODULE.bazel
  "$bazel" --batch "--output_base=$PWD/../output" license >/dev/null # This unpacks Bazel's own copy of `platforms`.
  cp -r "${bazel%/bin/*}"/share/bazel/install/*/platforms/* ../modules/platforms
  printf '%s\n' 'module(name = "platforms")' \
    'use_repo(use_extension("//host:extension.bzl", "host_platform"), "host_platform")' >../modules/platforms/MODULE.bazel

  printf '%s\n' 'bazel_dep(name = "lockstep")' "local_path_override(module_name = \"lockstep\", path = \"$root\")" >MODULE.bazel
  sed -n 's/^    \(build --proto.*@lockstep.*\)/\1/p' "$root/docs/install.md" >.bazelrc
  cp "$root/examples/counter.cc" .
  echo 'cc_binary(name = "counter", srcs = ["counter.cc"], copts = ["-std=c++23"], deps = ["@lockstep//:node"])' >BUILD.bazel
  # Bazel 7's sandbox hides /tmp, where the clone may be.
  "$bazel" --batch "--output_base=$PWD/../output" build "${options[@]}" --sandbox_add_mount_pair=/tmp //:counter
  { sleep 3 && echo 40 && echo 2; } | bazel-bin/counter 1 data 127.0.0.1:0 | grep -x 42
}

# Checks ./run on a system without dpkg. It must name a missing dependency (RocksDB), and it must build with an
# Abseil installation that can be found only through pkg-config.
check_no_dpkg() {
  local prefix
  prefix="$(conda_prefix)"
  mkdir bin pkgconfig
  find /usr/bin -mindepth 1 -maxdepth 1 ! -name 'dpkg*' -exec ln -s {} bin \;
  git clone -q "$root" clone
  if PATH="$PWD/bin" PKG_CONFIG_LIBDIR=/nonexistent clone/run bench core 2>missing; then return 1; fi
  grep 'the library rocksdb' missing

  cp "$prefix"/lib/pkgconfig/absl_*.pc pkgconfig
  PATH="$PWD/bin" PKG_CONFIG_PATH="$PWD/pkgconfig" clone/run bench core --benchmark_list_tests
  ldd clone/.build/bench_core | grep "$prefix/lib/libabsl"
  (cd clone && bazel clean --expunge)
}

# Checks the statically linked release programs. The daemon must work with DNS and TLS in the root file system
# of the OCI image, and the simulator must give the same results as the default build.
check_static() {
  local packages="$root/.build/packages"
  install_debian dnsmasq-base etcd-client iproute2 openssl strace
  "$root/run" package
  mkdir oci
  tar -xf "$packages"/*.oci.tar -C oci
  umoci unpack --image "oci:$(umoci list --layout oci)" bundle
  unshare --mount --net --pid --fork --kill-child "$root/tests/project/platforms/static_daemon.sh" "$PWD/bundle/rootfs"

  unshare --mount --net "$root/tests/project/platforms/static_names.sh" "$PWD/bundle/rootfs"

  tar -xzf "$packages"/*.tar.gz
  expect_same_runs lockstep-*/bin/lockstep
}

check_arm_crc() {
  install_debian g++-aarch64-linux-gnu qemu-user
  aarch64-linux-gnu-g++ -std=c++23 -O2 -Wall -Wextra -Werror -static -I "$root" -o crc32c \
    "$root"/base/crc32c_{arm,portable}.cc "$root/tests/project/platforms/crc32c_check.cc"
  qemu-aarch64 -d in_asm -D executed ./crc32c
  # The log of executed code shows the opcode of crc32cx.
  grep -E 'crc32cx|\b9a[cd].5[c-f]..\b' executed
}

for name in "$@"; do
  [[ " ${checks[*]} " == *" $name "* ]] && continue
  echo "usage: ./run platforms [CHECK...], where CHECK is one of: ${checks[*]}" >&2
  [[ $name == --help ]] && exit 0 || exit 2
done
[[ $# -gt 0 ]] || set -- "${checks[@]}"
passed=0 failed=0
for name in "$@"; do
  [[ ! -e $work/$name ]] || chmod -R u+w "$work/$name"
  rm -rf "${work:?}/$name"
  mkdir -p "$work/$name"
  SECONDS=0
  # Bash ignores `set -e` in a subshell that is the condition of an `if`. Running the subshell in the background
  # and testing `wait` instead keeps `set -e` in effect.
  (
    cd "$work/$name"
    set -x
    "check_$name"
  ) >"$work/$name.log" 2>&1 </dev/null &
  if wait $!; then
    passed=$((passed + 1))
    echo "passed  $name ($SECONDS s)"
  else
    failed=$((failed + 1))
    tail -n 30 "$work/$name.log"
    echo "FAILED  $name (whole log: $work/$name.log)"
  fi
done
echo "$passed passed, $failed failed"
exit "$((failed > 0))"
