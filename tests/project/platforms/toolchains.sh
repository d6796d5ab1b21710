# This file has the checks of platforms.sh that build the programs with other compilers, libraries and processors.
# shellcheck shell=bash
# shellcheck disable=SC2154,SC2317  # platforms.sh sets $root, and calls the checks by their names.

stacks=(core full service member multi)

# Builds lockstep and lockstepd into ./bazel-bin with the given Bazel options. Optimization is off to save time.
build_programs() {
  local here="$PWD"
  (cd "$root" && bazel --batch "--output_base=$here/output" build "--symlink_prefix=$here/bazel-" --keep_going \
    --copt=-O0 --copt=-U_FORTIFY_SOURCE "$@" //cli:lockstep //server/lockstepd)
}

# Runs the simulator on ten seeds and prints its JSON statistics, without the duration and command line. $1
# selects the software layers to simulate (--stack). The other arguments are the command that starts the simulator.
seed_results() {
  "${@:2}" fuzz --stack="$1" --start-seed=1 --seeds=10 --json | python3 -m json.tool | grep -vE '"(seconds|again)"'
}

# Fails unless the simulator that the arguments start gives the same results as the default build.
expect_same_runs() {
  local stack
  for stack in "${stacks[@]}"; do
    seed_results "$stack" "$root/run" >"$stack.expected"
    seed_results "$stack" "$@" >"$stack.actual"
    diff "$stack.expected" "$stack.actual"
  done
}

check_clang() {
  install_debian clang-22
  local -a options
  mapfile -t options < <("$root/tools/cc/clang_options.sh")
  build_programs --repo_env=CC=clang-22 "${options[@]}" --define=precompiled=off \
    '--per_file_copt=.*\.cc$@-Wno-unknown-warning-option'
  expect_same_runs bazel-bin/cli/lockstep
}

# The programs are cross-compiled against Debian's arm64 libraries, and the simulator runs under QEMU. Debian's cross
# compiler lacks parts of C++23.
check_aarch64() {
  local sysroot="$PWD/sysroot" packages
  install_debian mmdebstrap qemu-user
  micromamba create -y -q -p "$PWD/gcc" -c conda-forge 'gxx_impl_linux-aarch64>=15'
  packages="$(grep -E '^(lib|zlib)|json' "$root/third_party/packages.txt" | paste -sd ,)"
  mmdebstrap --variant=extract --arch=arm64 "--include=libc6-dev,$packages" bookworm "$sysroot"
  local libraries="$sysroot/usr/lib/aarch64-linux-gnu"
  # Absolute links would point out of the sysroot.
  find "$libraries" -maxdepth 1 -lname '/*' -printf '%l %p\n' | while read -r target link; do
    ln -sf "$sysroot$target" "$link"
  done
  # Bazel registers the compiler in CC for the processor that uname reports.
  mkdir bin
  printf '%s\n' '#!/bin/sh' "/bin/uname \"\$@\" | sed s/$(uname -m)/aarch64/" >bin/uname
  local paths="-idirafter $sysroot/usr/include/aarch64-linux-gnu -B$libraries"
  paths+=" -Wl,-rpath-link,$libraries:$sysroot/lib/aarch64-linux-gnu"
  printf '%s\n' '#!/bin/sh' "exec $PWD/gcc/bin/aarch64-conda-linux-gnu-gcc --sysroot=$sysroot $paths \"\$@\"" >bin/gcc
  chmod +x bin/uname bin/gcc
  build_programs --repo_env={"CC=$PWD/bin/gcc","PATH=$PWD/bin:$PATH"} --{,host_}cpu=aarch64 --define=precompiled=off \
    --linkopt=-fuse-ld=bfd
  expect_same_runs qemu-aarch64 -L "$sysroot" -E "LD_LIBRARY_PATH=$PWD/gcc/aarch64-conda-linux-gnu/lib" \
    bazel-bin/cli/lockstep
}

# Builds the programs with conda-forge's current compiler and libraries. A different RocksDB version performs
# different file operations, so the simulator's runs must pass but need not match those of the default build.
check_newest() {
  local prefix="${LOCKSTEP_NEWEST_PREFIX:-$HOME/.cache/lockstep-newest}" stack
  [[ -d $prefix ]] || micromamba create -y -q -p "$prefix" -c conda-forge gxx_impl_linux-64=16 sysroot_linux-64=2.28 \
    libabseil=20260526 libprotobuf=7.35.1 rocksdb=11.8.1 cli11 gperftools libboost-headers libnghttp2 liburing libxcrypt \
    nlohmann_json openssl snappy utfcpp yaml-cpp zlib
  mkdir bin
  ln -s "$prefix/bin/protoc" bin
  PATH="$PWD/bin:$PATH" PKG_CONFIG_PATH="$prefix/lib/pkgconfig:$prefix/share/pkgconfig" build_programs \
    "--repo_env=CC=$prefix/bin/x86_64-conda-linux-gnu-gcc" --define=precompiled=off \
    --{repo,action,host_action}_env="CPLUS_INCLUDE_PATH=$prefix/include" \
    "--linkopt=-L$prefix/lib" "--linkopt=-Wl,-rpath,$prefix/lib"
  for stack in "${stacks[@]}"; do seed_results "$stack" bazel-bin/cli/lockstep; done
}

# The README's two commands run in a clone of the last commit, in a minimal Debian 13 with GCC 16.
check_debian13() {
  install_debian debootstrap
  debootstrap --variant=minbase trixie system
  micromamba create -y -q -p "$PWD/system/opt/gcc" -c conda-forge gxx_impl_linux-64=16
  local name
  for name in gcc g++; do
    printf '%s\n' '#!/bin/sh' "exec /opt/gcc/bin/x86_64-conda-linux-gnu-$name --sysroot=/ \"\$@\"" >"system/usr/local/bin/$name"
    chmod +x "system/usr/local/bin/$name"
  done
  echo /opt/gcc/lib >system/etc/ld.so.conf.d/00-gcc.conf
  ldconfig -r system
  git clone -q "$root" system/lockstep
  unshare --mount --pid --fork --kill-child bash -ec '
    mount -t proc proc system/proc
    mount --rbind /dev system/dev
    exec chroot system env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin bash -ec "cd /lockstep; ./run fuzz --minutes=0.5; ./run test --all"'
}
