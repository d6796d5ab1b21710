#!/usr/bin/env bash
# ./run bench etcd: compares lockstepd with Debian's etcd on this machine, alternately and with the same client; prints ratios.
#
#   bench.sh [--only=put,range,kubernetes,fanout,memory,failover,check,large,join,overload] [--tls] [--engines=memory,disk]
#           [--rounds=N] [--turns=N] [--seconds=N] [--beside=PROGRAM] [--generators=go,lean]
#           [--million=KEYS] [--large=KEYS] [--objects=KEYS] [--passes=N] [--watchers=N]
#
# --tls uses mutual TLS for clients and peers, which kubernetes always does. large and join always use the disk engine.
# Each round of put, range or fanout starts new clusters, and loads them alternately: each --turns times, for --seconds.
# Puts and ranges are measured with each load generator; LEAN names the C++ one. If a request fails, the exit status is 1.
# PROGRAM replaces etcd in the comparison, for example a newer etcd or an earlier lockstepd.
# LOCKSTEPD names the daemon. It runs three members on loopback, with synced writes to disk and values of 256 bytes. It needs
# Go and Debian's golang-etcd-server-dev and etcd-server. For reliable results, use an otherwise idle machine.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../support/cluster.sh"
source "$here/../server/etcdctl/certificates.sh"

rounds=2 turns=1 seconds=4 only=put,range,kubernetes,fanout,memory,failover,check million=1000000 large=10000000 beside=etcd generators=go,lean
engines=memory,disk objects=100000 passes=3 watchers=10000 wants_tls=false
for argument in "$@"; do
  case "$argument" in
    --rounds=*) rounds="${argument#*=}" ;;
    --turns=*) turns="${argument#*=}" ;;
    --seconds=*) seconds="${argument#*=}" ;;
    --only=*) only="${argument#*=}" ;;
    --generators=go | --generators=lean | --generators=go,lean | --generators=lean,go) generators="${argument#*=}" ;;
    --engines=memory | --engines=disk | --engines=memory,disk) engines="${argument#*=}" ;;
    --tls) wants_tls=true ;;
    --objects=*) objects="${argument#*=}" ;;
    --passes=*) passes="${argument#*=}" ;;
    --watchers=*) watchers="${argument#*=}" ;;
    --million=*) million="${argument#*=}" ;;
    --large=*) large="${argument#*=}" ;;
    --beside=*) beside="$(readlink -f "${argument#*=}")" ;;
    -h | --help) sed -n '2,13s/^# \?//p' "${BASH_SOURCE[0]}" && exit 0 ;;
    *) sed -n '2,13s/^# \?//p' "${BASH_SOURCE[0]}" >&2 && exit 2 ;;
  esac
done

label="$(basename "$beside")"
[[ $label == lockstepd ]] && label='the other'
if [[ $only =~ put|range|overload && $generators == *lean* && ! -x ${LEAN:-} ]]; then
  echo 'bench.sh: LEAN must name the program //tests/load/lean; use ./run bench etcd, or pass --generators=go' >&2
  exit 2
fi
version="$("$beside" --version)"
echo "compared with $(command -v "$beside"), $(grep -m 1 Version <<<"$version")"
work="$(mktemp -d)"
load="${LOAD:-$work/load}"
failures=0
finish() {
  stop_cluster
  rm -rf "$work"
}
trap finish EXIT
[[ -x $load ]] || (cd "$here" && GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE="${GOCACHE:-$work/go}" go build -o "$load" ./*.go)

# After this call, all new clusters and their clients use mutual TLS.
tls='' tls_flags=() curl_flags=()
use_tls() {
  [[ -z $tls ]] || return 0
  tls="$work/tls" cluster_scheme=https
  make_authority "$tls"
  make_certificate "$tls" member "IP:$cluster_host,IP:127.0.0.1" serverAuth,clientAuth
  make_certificate "$tls" client '' clientAuth
  tls_flags=(--{,peer-}{client-cert-auth,"trusted-ca-file=$tls/ca.pem","cert-file=$tls/member.pem","key-file=$tls/member.key"})
  curl_flags=(--cacert "$tls/ca.pem" --cert "$tls/client.pem" --key "$tls/client.key")
  export ETCDCTL_CACERT="$tls/ca.pem" ETCDCTL_CERT="$tls/client.pem" ETCDCTL_KEY="$tls/client.key"
  echo 'with mutual TLS for clients and peers:'
}
go_load() { "$load" -tls "$tls" "$@"; }

field() { sed -E "s/.*(^| )$1=([^ ]*).*/\2/"; }
mean() { awk '{ for (i = 1; i <= NF; i++) s += $i; printf (s / NF < 100 ? "%.2f" : "%.0f"), s / NF }' <<<"$1"; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { if (b > 0) printf "%.2f", a / b; else printf "-" }'; }

# FIGURES OTHERS, measured in pairs: two standard errors of the ratio of their means. Few pairs tell nothing of that.
margin() {
  awk -v ours="$1" -v others="$2" 'BEGIN {
    n = split(ours, a); split(others, b)
    for (i = 1; i <= n; i++) { sum_a += a[i]; sum_b += b[i] }
    if (n < 10 || sum_b == 0) exit
    for (i = 1; i <= n; i++) squares += (a[i] - b[i] * sum_a / sum_b) ^ 2
    printf " +-%.2f", 2 * sqrt(squares * n / (n - 1)) / sum_b
  }'
}

resident_mib() { awk '/VmRSS/ { printf "%d", $2 / 1024 }' "/proc/$1/status"; }

# GENERATOR PIDS FLAGS...: prints the generator's line, and the CPU time per operation of the processes PIDS (cpu.sh).
measure() {
  local line probe="${here@Q}/cpu.sh sample $2 >>${work@Q}/cpu"
  : >"$work/cpu"
  if [[ $1 == go ]]; then
    line="$(go_load -probe "$probe" -rest "${here@Q}/cpu.sh rest $2" "${@:3}")" || return
  else
    line="$("$LEAN" -tls "$tls" -probe "$probe" "${@:3}")" || return
  fi
  echo "$line $("$here/cpu.sh" divide "$(field operations <<<"$line")" <"$work/cpu")"
}

# SYSTEM NAME [FLAGS...]: SYSTEM is `other` or an engine of lockstepd. Both print their ready line at level info.
begin() {
  local program="$LOCKSTEPD" flags=("--storage-engine=$1")
  [[ $1 == other ]] && program="$(command -v "$beside")" flags=()
  rm -rf "${work:?}/$2"
  start_cluster "$program" "$work/$2" 3 --log-level=info "${flags[@]}" "${tls_flags[@]}" "${@:3}"
}
begin_ours() { begin "$engine" "$@"; }
begin_other() { begin other "$@"; }

# SYSTEM: its members go on under other names, so that a second cluster can start. stop_cluster ends both.
set_aside() {
  local number
  for number in 1 2 3; do
    member_pid[$1$number]="${member_pid[$number]}"
    unset "member_pid[$number]"
  done
}
# A graceful stop can take seconds, and nobody needs the data.
discard_cluster() {
  local name
  for name in "${!member_pid[@]}"; do stop_member "$name" KILL; done 2>/dev/null
}
make_leader() { # NUMBER
  local id
  id="$(ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" member list | awk -F', ' -v name="m$1" '$3 == name { print $1 }')"
  [[ $(leader_number) == "$1" ]] || ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" move-leader "$id" >/dev/null
}

# RUN LINE: adds each field of LINE to the caller's results[RUN-FIELD].
record() {
  local pair
  for pair in $2; do
    results[$1-${pair%=*}]+=" ${pair#*=}"
    if [[ $pair == failed=[1-9]* ]]; then
      echo "bench.sh: requests failed ($1): $2" >&2
      failures=$((failures + ${pair#*=}))
    fi
  done
}

# WHAT CLIENTS GENERATOR: prints a row for each engine, with the other system's figure before lockstepd's.
report() {
  local engine column others ours
  for engine in ${engines//,/ }; do
    printf '%-6s %5s clients %-4s %s against %-6s' "$1" "$2" "$3" "$label" "$engine"
    for column in 'rate:per second' 'cpu_us:server CPU, us' 'thread_us:busiest thread, us' 'p99_ms:p99 ms' \
      'event_p50_ms:event delay, p50 ms' 'event_p99_ms:event delay, p99 ms' 'mib:peak MiB of a member' 'client_cpu_us:generator CPU, us'; do
      others="${results[$3-other-${column%:*}]:-}" ours="${results[$3-$engine-${column%:*}]:-}"
      [[ -n $ours ]] || continue
      printf ' | %s: %6s %6s  ratio %s' "${column#*:}" "$(mean "$others")" "$(mean "$ours")" "$(ratio "$(mean "$ours")" "$(mean "$others")")"
      margin "$ours" "$others"
    done
    echo
  done
}

# WHAT CLIENTS [FLAGS...]: in each round every system gets a fresh cluster that holds some keys, and they are loaded in
# turns. None is always the first, and the same member leads in all: a single client is served faster by the leader.
compare() {
  local what="$1" clients="$2" round turn generator system line order
  declare -A results=() endpoints=() pids=()
  IFS=, read -ra order <<<"other,$engines"
  for ((round = 0; round < rounds; round++)); do
    for system in "${order[@]}"; do
      begin "$system" "$system"
      make_leader $((round % 3 + 1))
      line="$(go_load -endpoints "$ENDPOINTS" -do fill -keys 10000 -clients 64)"
      [[ $(field failed <<<"$line") == 0 ]] || { echo "bench.sh: cannot fill the cluster ($system): $line" >&2 && exit 1; }
      endpoints[$system]="$ENDPOINTS" pids[$system]="${member_pid[1]} ${member_pid[2]} ${member_pid[3]}"
      set_aside "$system"
    done
    for ((turn = 0; turn < turns; turn++)); do
      # The generators alternate too, because each put leaves the next one a longer history.
      for generator in $(if (((round * turns + turn) % 2 == 0)); then cat; else tac; fi <<<"${generators//,/$'\n'}"); do
        for system in "${order[@]}"; do
          line="$(measure "$generator" "${pids[$system]}" -endpoints "${endpoints[$system]}" -do "$what" -keys 10000 \
            -clients "$clients" -seconds "$seconds" "${@:3}")"
          record "$generator-$system" "$line"
        done
      done
      order=("${order[@]:1}" "${order[0]}")
    done
    discard_cluster
  done
  for generator in ${generators//,/ }; do report "$what" "$clients" "$generator"; done
}

# PIDS...: prints the largest memory without mapped files that one of them has had, in MiB, once a second.
follow_peak_mib() {
  local peak=0 files=("${@/#//proc/}")
  while peak="$(awk -v peak="$peak" '/^RssAnon/ && $2 / 1024 > peak { peak = int($2 / 1024) } END { print peak }' \
    "${files[@]/%//status}" 2>/dev/null)"; do
    echo "$peak"
    sleep 1
  done
}

# One cluster runs at a time, because its compactions and snapshots outlast the load. The flags are kubeadm's, and a quota.
compare_kubernetes() {
  local clients=64 history=$((objects < 100000 ? objects * 3 / 10 : 30000)) round system line order mib
  declare -A results=()
  IFS=, read -ra order <<<"other,$engines"
  use_tls
  for ((round = 0; round < rounds; round++)); do
    for system in "${order[@]}"; do
      begin "$system" kubernetes --quota-backend-bytes=8589934592 --snapshot-count=10000 \
        --experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s
      follow_peak_mib "${member_pid[@]}" >"$work/peak" &
      line="$(measure go "${member_pid[*]}" -endpoints "$ENDPOINTS" -do kubernetes -keys "$objects" -clients "$clients" \
        -history "$history" -passes "$passes")"
      kill $!
      mib="$(tail -n 1 "$work/peak")"
      echo "  $system: $line mib=$mib" # A run takes minutes, and a later one may fail.
      record "go-$system" "$line mib=$mib"
      discard_cluster
    done
    order=("${order[@]:1}" "${order[0]}")
  done
  report kubernetes "$clients" go
}

# WHAT: offers 3 and 10 times each system's own peak, beside a quiet client and a lease. The members share one core, and
# the clients another. Puts and ranges come from the lean generator, and lists from etcd's Go client.
compare_overload() {
  local what="$1" system times peak line term lease keeper quiet number rate cpus keys=10000 bytes="${VALUE_BYTES:-256}"
  [[ $what != list ]] || keys=100000 bytes=16
  local -x ETCDCTL_API=3
  mapfile -t cpus < <(python3 -c 'import os; print(*sorted(os.sched_getaffinity(0)), sep="\n")')
  for system in ${SYSTEMS:-other ours}; do
    for times in 0 ${TIMES:-3 10}; do
      "begin_$system" "$system" --quota-backend-bytes=8589934592
      [[ $what == put ]] || go_load -endpoints "$ENDPOINTS" -do fill -keys "$keys" -bytes "$bytes" -clients 64 >/dev/null
      for number in 1 2 3; do taskset -a -cp "${cpus[0]}" "${member_pid[$number]}" >/dev/null; done
      local flags=(-tls "$tls" -endpoints "$ENDPOINTS" -keys "$keys" -bytes "$bytes" -seconds "$seconds")
      local flood=(taskset -c "${cpus[-1]}" "$LEAN" "${flags[@]}" -do "$what")
      [[ $what != list ]] || flood=(taskset -c "${cpus[-1]}" "$load" "${flags[@]}" -do list)
      local ctl=(taskset -c "${cpus[-1]}" etcdctl "--endpoints=$ENDPOINTS" --command-timeout=60s)
      if ((times == 0)); then
        peak="$("${flood[@]}" -clients "$([[ $what == list ]] && echo 30 || echo 1000)" | field rate)"
        stop_cluster
        continue
      fi
      term="$("${ctl[@]}" get key -w fields | awk '/RaftTerm/ { print $3 }')"
      lease="$("${ctl[@]}" lease grant 5 | awk '{ print $2 }')"
      "${ctl[@]}" lease keep-alive "$lease" >"$work/lease" 2>&1 &
      keeper=$!
      taskset -c "${cpus[-1]}" "$LEAN" "${flags[@]}" -do "${what/list/range}" -rate 100 -clients 300 -connections 3 >"$work/quiet" 2>/dev/null &
      quiet=$!
      rate=$((times * peak))
      "$here/cpu.sh" sample "${member_pid[@]}" >"$work/cpu"
      line="$("${flood[@]}" -rate "$rate" -clients $((rate < 1000000 ? rate : 1000000)) -connections "${CONNECTIONS:-100}" 2>/dev/null)"
      "$here/cpu.sh" sample "${member_pid[@]}" >>"$work/cpu"
      wait "$quiet"
      printf '%-5s %-9s %2s x %6s/s | goodput / peak %s | busiest thread, us %s | quiet client: p99 ms %s, failed %s | lease %s | elections %s\n' \
        "$what" "$([[ $system == ours ]] && echo lockstepd || echo "$label")" "$times" "$peak" "$(ratio "$(field rate <<<"$line")" "$peak")" \
        "$("$here/cpu.sh" divide "$(field operations <<<"$line")" <"$work/cpu" | field thread_us)" \
        "$(field p99_ms <"$work/quiet")" "$(field failed <"$work/quiet")" \
        "$(kill "$keeper" 2>/dev/null && echo kept || echo lost)" \
        "$("${ctl[@]}" get key -w fields | awk -v before="$term" '/RaftTerm/ { print $3 - before }')"
      stop_cluster
    done
  done
}

# Memory of a member that holds a million keys, and how long all take from a restart to the first fresh read.
compare_memory() {
  local system number begun
  declare -A memory=() restart=()
  for system in other ours; do
    "begin_$system" "$system"
    go_load -endpoints "$ENDPOINTS" -do fill -keys "$million" -clients 512 -bytes "${VALUE_BYTES:-32}" >/dev/null 2>&1
    sleep 3
    memory[$system]="$(resident_mib "${member_pid[1]}")"
    for number in 1 2 3; do stop_member "$number" KILL; done
    begun="$(date +%s%N)"
    for number in 1 2 3; do start_member "$number" --log-level=info; done
    until ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" --dial-timeout=100ms --command-timeout=2s get key0000000000001 \
      >/dev/null 2>&1; do sleep 0.02; done
    restart[$system]="$((($(date +%s%N) - begun) / 1000000))"
    stop_cluster
  done
  printf '%s keys | MiB of a member: %s %s  lockstepd %s  ratio %s | restart ms: %s %s  ratio %s\n' "$million" "$label" \
    "${memory[other]}" "${memory[ours]}" "$(ratio "${memory[ours]}" "${memory[other]}")" \
    "${restart[other]}" "${restart[ours]}" "$(ratio "${restart[ours]}" "${restart[other]}")"
}

# One member that keeps its keys on disk, with many of them: how fast it is filled, puts and reads of keys drawn among
# all, memory, disk, and the time from a SIGKILL to the first fresh read.
compare_large() {
  local system flags line begun cache="${CACHE_BYTES:-1073741824}"
  declare -A fill=() put=() put_thread=() range=() range_thread=() p99=() memory=() disk=() restart=()
  for system in other ours; do
    flags=(--log-level=info --quota-backend-bytes=68719476736)
    [[ $system == ours ]] && flags+=(--storage-engine=disk "--cache-bytes=$cache")
    begin_large "$system" "${flags[@]}"
    fill[$system]="$(go_load -endpoints "$ENDPOINTS" -do fill -keys "$large" -clients 512 | field rate)"
    line="$(measure go "${member_pid[1]}" -endpoints "$ENDPOINTS" -do put -keys "$large" -clients 64 -seconds "$seconds")"
    put[$system]="$(field rate <<<"$line")" put_thread[$system]="$(field thread_us <<<"$line")"
    line="$(measure go "${member_pid[1]}" -endpoints "$ENDPOINTS" -do range -keys "$large" -clients 64 -seconds "$seconds")"
    range[$system]="$(field rate <<<"$line")" p99[$system]="$(field p99_ms <<<"$line")" range_thread[$system]="$(field thread_us <<<"$line")"
    memory[$system]="$(resident_mib "${member_pid[1]}")"
    disk[$system]="$(du -sm "$cluster_folder/m1" | cut -f1)"
    stop_member 1 KILL
    begun="$(date +%s%N)"
    start_member 1 "${flags[@]}"
    until ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" --dial-timeout=100ms --command-timeout=2s get key0000000000001 \
      >/dev/null 2>&1; do sleep 0.02; done
    restart[$system]="$((($(date +%s%N) - begun) / 1000000))"
    stop_cluster
    rm -rf "$cluster_folder"
  done
  printf '%s keys on disk, one member | %s, lockstepd, ratio\n' "$large" "$label"
  for line in 'fill: transactions of 100 a second' 'put: a second' 'put_thread: busiest thread, us' 'range: a second' \
    'range_thread: busiest thread, us' 'p99: of reads, ms' 'memory: MiB' 'disk: MiB' 'restart: ms to the first read'; do
    local -n figures="${line%%:*}"
    printf '  %-36s %10s %10s %6s\n' "$line" "${figures[other]}" "${figures[ours]}" "$(ratio "${figures[ours]}" "${figures[other]}")"
  done
}

# A learner with an empty disk joins one member that keeps --large keys on disk, under puts: how long until it is caught
# up, and what clients notice. The disk's own speed is that of a file as large as the learner's, written and synced.
compare_join() {
  local system flags begun mine learner applied newest copied
  declare -A took=() speed=() before=() meanwhile=()
  for system in other ours; do
    # Logs are short, as after a long life: the learner gets the state, and not all that led to it.
    flags=(--log-level=info --quota-backend-bytes=68719476736 --snapshot-count=5000)
    [[ $system == ours ]] && flags+=(--storage-engine=disk "--cache-bytes=${CACHE_BYTES:-1073741824}")
    begin_large "$system" "${flags[@]}"
    mine="${client_url[1]#*://}"
    go_load -endpoints "$mine" -do fill -keys "$large" -clients 512 >/dev/null 2>&1
    "$here/cpu.sh" rest "${member_pid[@]}"
    before[$system]="$(go_load -endpoints "$mine" -do put -keys "$large" -clients 16 -seconds "$seconds" 2>/dev/null | field p99_ms)"
    assign_urls 2
    learner="${client_url[2]#*://}"
    ETCDCTL_API=3 etcdctl --endpoints="$mine" member add m2 --learner --peer-urls="${peer_url[2]}" >/dev/null 2>&1
    cluster_initial+=",m2=${peer_url[2]}"
    begun="$(date +%s%N)"
    start_member 2 "${flags[@]}" --initial-cluster-state=existing
    : >"$work/puts"
    touch "$work/joining"
    while [[ -e $work/joining ]]; do
      go_load -endpoints "$mine" -do put -keys "$large" -clients 16 -seconds 1 2>/dev/null | field p99_ms >>"$work/puts"
    done &
    while kill -0 "${member_pid[2]}"; do
      applied="$(status_of "$learner" raftAppliedIndex)" newest="$(status_of "$mine" raftIndex)"
      ((applied > 0 && newest - applied < 10000)) && break
      sleep 0.1
    done
    took[$system]="$((($(date +%s%N) - begun) / 1000000))"
    rm "$work/joining"
    wait $!
    meanwhile[$system]="$(sort -n "$work/puts" | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }')"
    copied="$(du -sm "$cluster_folder/m2" | cut -f1)"
    speed[$system]="$((copied * 1000 / took[$system]))"
    stop_cluster
    rm -rf "$cluster_folder"
  done
  begun="$(date +%s%N)"
  dd if=/dev/zero of="$work/plain" bs=1M count="$copied" conv=fsync 2>/dev/null
  printf '%s keys, a learner joins | %s, lockstepd, ratio; the disk itself writes %s MiB a second\n' "$large" "$label" \
    "$((copied * 1000000000 / ($(date +%s%N) - begun)))"
  rm -f "$work/plain"
  for line in 'took: ms until it is caught up' 'speed: MiB of its files a second' 'before: p99 of puts, ms' 'meanwhile: p99 of puts, ms'; do
    local -n figures="${line%%:*}"
    printf '  %-36s %10s %10s %6s\n' "$line" "${figures[other]}" "${figures[ours]}" "$(ratio "${figures[ours]}" "${figures[other]}")"
  done
}
status_of() { # ENDPOINT FIELD: 0 while it does not answer
  local answer
  answer="$(ETCDCTL_API=3 etcdctl --endpoints="$1" --command-timeout=1s endpoint status -w json 2>/dev/null || true)"
  [[ $answer == *"\"$2\":"* ]] && sed -E "s/.*\"$2\":([0-9]+).*/\1/" <<<"$answer" || echo 0
}
begin_large() { # SYSTEM FLAGS...
  local program="$LOCKSTEPD"
  [[ $1 == other ]] && program="$(command -v "$beside")"
  rm -rf "${work:?}/$1"
  start_cluster "$program" "$work/$1" 1 "${tls_flags[@]}" "${@:2}"
}

leader_number() {
  local number
  for number in "${!client_url[@]}"; do
    if [[ "$(curl -s "${curl_flags[@]}" "${client_url[$number]}/metrics")" == *'etcd_server_is_leader 1'* ]]; then
      echo "$number"
      return
    fi
  done
}

# The longest time without a write around a SIGKILL of the leader, for each system in turn.
compare_failover() {
  local name round gap
  declare -A gaps=()
  for ((round = 0; round < rounds + 1; round++)); do
    for name in other ours; do
      case "$name" in
        other) begin_other failover ;;
        ours) begin_ours failover ;;
      esac
      (
        sleep 2
        kill -KILL "${member_pid[$(leader_number)]}"
      ) &
      gap="$(go_load -endpoints "$ENDPOINTS" -do gap -clients 30 -connections 30 -seconds 7 2>/dev/null | field gap_ms)"
      gaps[$name]+=" $gap"
      wait $! || true
      stop_cluster
    done
  done
  local theirs
  theirs="$(mean "${gaps[other]}")"
  printf 'failover, ms without a write | %s %s | lockstepd %s  ratio %s\n' \
    "$label" "${gaps[other]# }" "${gaps[ours]# }" "$(ratio "$(mean "${gaps[ours]}")" "$theirs")"
}

# etcd's own judgement: a minute of 150 puts a second.
check_perf() {
  local system
  for system in other ours; do
    "begin_$system" check
    echo "etcdctl check perf, $system: $(ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" check perf 2>&1 | tr '\r' '\n' |
      grep -oE '(PASS|FAIL|Slowest|Stddev).*' | paste -sd ';')"
    stop_cluster
  done
}

if $wants_tls; then use_tls; fi
[[ $only == *put* ]] && for clients in ${CLIENTS:-1 64 512 1000}; do compare put "$clients"; done
[[ $only == *range* ]] && for clients in ${CLIENTS:-1 64 512}; do compare range "$clients"; done
[[ $only == *fanout* ]] && generators=go compare fanout "$watchers" -connections $(((watchers + 99) / 100))
for engine in ${engines//,/ }; do
  [[ $only =~ overload|memory|failover|check ]] && echo "with the $engine engine:"
  [[ $only == *overload* ]] && for what in ${OPERATIONS:-put range list}; do compare_overload "$what"; done
  [[ $only == *memory* ]] && compare_memory
  # The shell has something to say of each member that is killed.
  [[ $only == *failover* ]] && compare_failover 2>/dev/null
  [[ $only == *check* ]] && check_perf
done
[[ $only == *large* ]] && compare_large
[[ $only == *join* ]] && compare_join
[[ $only == *kubernetes* ]] && compare_kubernetes
((failures == 0)) || { echo "bench.sh: $failures requests failed, so the figures of those lines are not comparable" >&2 && exit 1; }
exit 0
