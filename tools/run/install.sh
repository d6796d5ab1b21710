# These are the verbs of ./run that run and install the programs.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

# Builds all that is installed and the targets given, and names the folder in which it is.
build_installed() {
  install_packages
  local -a targets=(//:all //cli:lockstep //server/lockstepd "$@")
  say 'Building the programs and libraries'
  plan_progress "$(query_of_patterns "${targets[@]}")"
  if ! bazel_logged build --output_groups=+packaged "${targets[@]}"; then
    bazel_messages >&2
    die 1 "the build failed (full log: $state/bazel.log)"
  fi
  LOCKSTEP_BUILT="$(readlink -f "$root/bazel-bin")"
  export LOCKSTEP_BUILT
}

run_install() {
  # What it refuses is refused before anything is built.
  if [[ " $* " =~ \ --(checker|harness)\  ]]; then
    if [[ " $* " == *' --checker '* ]]; then build_small //cli/check:lockstep-check lockstep-check; fi
    if [[ " $* " == *' --harness '* ]]; then build_small //cli:lockstep-harness lockstep-harness; fi
    export LOCKSTEP_BUILT="$state"
  elif [[ ${1:---prefix=.} == --prefix=?* ]]; then
    build_installed
  fi
  exec "$root/tools/package/install.sh" "$@"
}

run_package() {
  if [[ $* == --harness ]]; then
    mkdir -p "$state/packages"
    build_small //tools/package:static/lockstep-harness packages/lockstep-harness
    echo "$state/packages/lockstep-harness"
    return
  fi
  if [[ $# -eq 0 ]]; then
    install_packages debhelper libbz2-dev libgoogle-perftools-dev liblz4-dev libzstd-dev umoci
    build_installed //tools/package:static_lockstep //tools/package:static_lockstepd
  fi
  LOCKSTEP_PACKAGES="$state/packages" exec "$root/tools/package/package.sh" "$@"
}

run_serve() {
  install_packages curl etcd-client
  build_binary //server/lockstepd lockstepd
  LOCKSTEPD="$state/lockstepd" exec "$root/tools/serve.sh" "$@"
}

run_filestore() {
  build_binary //examples/filestore:server filestore_server
  build_binary //examples/filestore filestore
  FILESTORE_SERVER="$state/filestore_server" FILESTORE="$state/filestore" exec "$root/examples/filestore/launcher.sh" "$@"
}
