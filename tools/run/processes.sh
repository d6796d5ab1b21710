# These are the verbs of ./run that test and measure real processes.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

# One line per benchmark: name | Bazel target, or script that LOCKSTEPD tells the daemon.
benchmarks='
core    | //core:core_benchmark
kvsm    | //kvsm:kvsm_benchmark
check   | //spec/linearizability:check_benchmark
sim     | //server/sim/service:sim_benchmark
adapter | extras/adapters/tests/bench.sh
bugs    | tests/mutants/time_to_catch.sh
transactions | //spec/linearizability/transactions:transactions_benchmark
formats | //spec/linearizability/format:read_benchmark
versus  | //spec/linearizability/format:versus_benchmark
etcd    | tests/load/bench.sh
long    | tests/load/long.sh
zookeeper | tests/load/zookeeper/bench.py
environments | tests/load/environments/bench.py
memory  | tests/load/memory/bench.py
log     | //runtime/posix:log_benchmark
cluster | //tests/runtime/processes:cluster_benchmark
overload | //tests/load/node:overload
recording | //tests/sim/recording:cost
groups  | //extras/groups/tests:groups_benchmark
embed   | //tests/server/kv:embed_benchmark
objects | //extras/groups/tests/filestore:objects_benchmark
'

run_chaos() {
  local name=chaos
  if [[ ${1:-} == --planted=* ]]; then
    name="${1#*=}_chaos"
    local bugs
    bugs="$(grep -oE '"[A-Z][0-9]+":' "$root/tests/sim/recording/planted.bzl" | tr -d '":' | xargs)"
    [[ " $bugs " == *" ${name%_chaos} "* ]] || die 2 "--planted must be one of: $bugs"
    install_packages patch
    shift
  fi
  build_binary "//tests/runtime/processes:$name" "$name"
  exec "$state/$name" "$@"
}

run_soak() {
  install_packages curl golang-go golang-etcd-server-dev
  build_binary //server/lockstepd lockstepd
  build_binary //cli:lockstep lockstep
  LOCKSTEPD="$state/lockstepd" LOCKSTEP="$state/lockstep" exec "$root/tests/load/soak.sh" "$@"
}

run_zookeeper_clients() {
  local unpacked="$state/unpacked"
  install_packages curl etcd-client iproute2 openssl python3-kazoo zookeeper libservlet-api-java libcurator-recipes-java libzookeeper-mt-dev default-jdk-headless clickhouse-common \
    python3-{pytest,mock,objgraph,tooz,testtools,fixtures,dateutil,urllib3,yaml,pure-sasl} libkadm5srv-mit12 libverto1 libverto-libev1
  unpack_packages "$state/kdc" krb5-kdc krb5-admin-server
  unpack_packages "$unpacked" clickhouse-server patroni
  build_binary //server/lockstepd lockstepd
  LOCKSTEPD="$state/lockstepd" KDC="$state/kdc" UNPACKED="$unpacked" exec "$root/server/zookeeper/tests/suites.py" "$@"
}

run_kubernetes() {
  LOCKSTEPD='' "$root/tests/server/kubernetes/run.sh" "$@"
  install_packages iproute2
  build_binary //server/lockstepd lockstepd
  LOCKSTEPD="$state/lockstepd" exec "$root/tests/server/kubernetes/run.sh" "$@"
}

run_adoption() {
  install_packages curl etcd-client iproute2 cmake git make systemd
  exec "$root/tests/project/adoption/adoption.sh"
}

run_platforms() {
  install_packages
  exec "$root/tests/project/platforms/platforms.sh" "$@"
}

run_upgrade() {
  install_packages curl etcd-client g++-12
  build_binary //server/lockstepd lockstepd
  LOCKSTEPD="$state/lockstepd" LOCKSTEP_RELEASES="$state/releases" exec "$root/tests/server/upgrade/upgrade.sh" "$@"
}

run_schedulers() {
  local -a checks=("$@")
  case "$*" in
    '') checks=(slurm kubernetes) ;;
    slurm | kubernetes) ;;
    *) die 2 'usage: ./run schedulers [slurm|kubernetes]' ;;
  esac
  [[ $EUID -eq 0 ]] || die 2 'these checks create a private network, and Slurm switches users: run them as root'
  install_packages curl etcd-client iproute2 openssl
  if [[ $* != slurm ]]; then build_binary //server/lockstepd lockstepd; fi
  build_binary //cli:lockstep lockstep
  LOCKSTEPD="$state/lockstepd" LOCKSTEP="$state/lockstep" KUBERNETES_DIR="${KUBERNETES_DIR:-$state/kubernetes}" \
    exec "$root/tests/sim/schedulers/run.sh" "${checks[@]}"
}

run_bench() {
  local name="${1:-}" target
  target="$(lookup "$benchmarks" "$name" 2)"
  if [[ -z $name || -z $target ]]; then
    if [[ -n $name ]]; then say "run: no benchmark '$name'"; fi
    echo 'benchmarks:'
    awk -F' *[|] *' 'NF { printf "  %-12s %s\n", $1, $2 }' <<<"$benchmarks"
    [[ -z $name ]] && exit 0 || exit 2
  fi
  install_packages
  if [[ $name == adapter ]]; then exec "$root/$target" "${@:2}"; fi
  if [[ $name == bugs ]]; then install_packages patch && exec "$root/$target" "${@:2}"; fi
  if [[ $name == zookeeper ]]; then
    install_packages zookeeper
    build_binary //tests/load/zookeeper:load zookeeper_load
    export ZOOKEEPER_LOAD="$state/zookeeper_load"
  fi
  if [[ $name == environments ]]; then
    install_packages zookeeper python3-kazoo strace
    provide_etcd
  fi
  if [[ $name == memory ]]; then provide_etcd; fi
  if [[ $name == etcd || $name == long ]]; then
    install_packages curl etcd-client golang-go golang-etcd-server-dev openssl
    provide_etcd
  fi
  if [[ $name == etcd ]]; then
    build_binary //tests/load/lean lean_load
    export LEAN="$state/lean_load"
  fi
  if [[ $target == *.sh || $target == *.py ]]; then
    build_binary //server/lockstepd lockstepd
    LOCKSTEPD="$state/lockstepd" exec "$root/$target" "${@:2}"
  fi
  build_binary "$target" "bench_$name"
  exec "$state/bench_$name" "${@:2}"
}
