#!/usr/bin/env bash
# ./run serve: three members of the key-value store on this machine, in one terminal, until Ctrl-C. LOCKSTEPD names the program.
set -euo pipefail

usage() {
  cat <<'END'
usage: ./run serve [--single] [--data=DIR] [--port=PORT] [--zookeeper[=PORT]] [-- FLAGS]

Starts three members of the key-value store on this machine, prints how to reach them with etcdctl, and stops them on Ctrl-C.

  --single        start one member instead of three
  --data=DIR      the directory for data and logs (default: lockstep-data); a restart with the same directory, ports
                  and number of members keeps the data
  --port=PORT     the first member's client port (default: 2379). Member N serves clients at PORT + 100 (N - 1) and its peers
                  at the next port. Everything listens on 127.0.0.1 only.
  --zookeeper     also serve ZooKeeper's clients, and print their connect string. Member N uses port 2181 + N - 1;
                  --zookeeper=PORT selects another first port.
  -- FLAGS        passed to every member, for example -- --log-level=debug; .build/lockstepd --help lists them

To run a cluster in production, see docs/operations/cluster.md.
END
}

count=3
data=lockstep-data
port=2379
zookeeper_port=''
flags=()
while [[ $# -gt 0 ]]; do
  case "$1" in
    --single) count=1 ;;
    --data=*) data="${1#*=}" ;;
    --port=*) port="${1#*=}" ;;
    --zookeeper) zookeeper_port=2181 ;;
    --zookeeper=*)
      zookeeper_port="${1#*=}"
      [[ $zookeeper_port =~ ^[1-9][0-9]{0,4}$ ]] || { echo "serve: $1 needs a port number" >&2 && exit 2; }
      ;;
    --) shift && flags=("$@") && break ;;
    -h | --help) usage && exit 0 ;;
    *)
      echo "serve: there is no argument '$1'" >&2
      usage >&2
      exit 2
      ;;
  esac
  shift
done

refuse() { echo "serve: $1" >&2 && exit 2; }
if [[ ! $port =~ ^[1-9][0-9]{0,4}$ ]] || ((port + 100 * (count - 1) + 1 > 65535)); then
  refuse "--port must be a number from 1 to $((65534 - 100 * (count - 1)))"
fi
# The members' addresses are stored with their data.
layout="--port=$port$( ((count > 1)) || echo ' --single')"
if [[ -f $data/layout && $(<"$data/layout") != "$layout" ]]; then
  refuse "$data was created with $(<"$data/layout"); use the same options, or another --data"
fi
# A new member that met another `./run serve` on its ports would take itself for a member that has lost its disk.
for ((i = 0; i < count; i++)); do
  for wanted in $((port + 100 * i)) $((port + 100 * i + 1)); do
    python3 -c 'import socket, sys; socket.create_server(("127.0.0.1", int(sys.argv[1])))' "$wanted" 2>/dev/null ||
      refuse "cannot listen on 127.0.0.1:$wanted; stop the program that uses it, or choose another --port"
  done
done

client_url() { echo "http://127.0.0.1:$((port + 100 * ($1 - 1)))"; }
peer_url() { echo "http://127.0.0.1:$((port + 100 * ($1 - 1) + 1))"; }

cluster=''
endpoints=''
connect_string=''
for ((i = 1; i <= count; i++)); do
  cluster+="${cluster:+,}m$i=$(peer_url "$i")"
  endpoints+="${endpoints:+,}$(client_url "$i" | sed 's|http://||')"
  if [[ -n $zookeeper_port ]]; then connect_string+="${connect_string:+,}127.0.0.1:$((zookeeper_port + i - 1))"; fi
done

mkdir -p "$data"
declare -A members=()
# A signal goes to the members, each of which stops in its own time; the script ends with the last of them.
stop_members() {
  for pid in "${!members[@]}"; do kill -TERM "$pid" 2>/dev/null || true; done
}
trap stop_members INT TERM

# A log is appended to, so only the part after its earlier size describes this start.
earlier_bytes=()
ready() { grep -q 'ready to serve client requests' < <(tail -c "+$((earlier_bytes[$1] + 1))" "$data/m$1.log"); }

for ((i = 1; i <= count; i++)); do
  : >>"$data/m$i.log"
  earlier_bytes[i]="$(wc -c <"$data/m$i.log")"
  zookeeper_flags=()
  if [[ -n $zookeeper_port ]]; then
    zookeeper_flags=("--zookeeper-client-port=$((zookeeper_port + i - 1))" '--zookeeper-4lw-commands-whitelist=*')
  fi
  # Of its own process group, so that Ctrl-C reaches it through this script alone.
  setsid "$LOCKSTEPD" --name="m$i" --data-dir="$data/m$i" --initial-cluster="$cluster" \
    --listen-client-urls="$(client_url "$i")" --advertise-client-urls="$(client_url "$i")" \
    --listen-peer-urls="$(peer_url "$i")" --initial-advertise-peer-urls="$(peer_url "$i")" \
    --initial-cluster-token=lockstep-serve "${zookeeper_flags[@]}" "${flags[@]}" 2>>"$data/m$i.log" &
  members[$!]=$i
done

for ((i = 1; i <= count; i++)); do
  for ((tries = 0; ; tries++)); do
    if ready "$i"; then break; fi
    if ((tries == 300)) || [[ $(jobs -rp | wc -l) -lt $count ]]; then
      echo "member m$i does not get ready; its last words ($data/m$i.log):" >&2
      tail -n 5 "$data/m$i.log" >&2
      stop_members
      wait
      exit 1
    fi
    sleep 0.1
  done
done

echo "$layout" >"$data/layout"
cat <<END
$count member(s) serve; data and logs are in $data/.

  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$endpoints
  etcdctl put greeting hello
  etcdctl get greeting
  etcdctl endpoint status -w table
  curl $(client_url 1)/metrics

END
if [[ -n $connect_string ]]; then
  cat <<END
ZooKeeper's connect string is $connect_string

  zkCli.sh -server $connect_string create /greeting hello

END
fi
echo 'Ctrl-C stops them.'

status=0
# The loop polls, because `wait -n` misses a member that ended before it was called.
while ((${#members[@]} > 0)); do
  sleep 0.2 || true
  for ended in "${!members[@]}"; do
    if kill -0 "$ended" 2>/dev/null; then continue; fi
    wait "$ended" || {
      echo "member m${members[$ended]} has ended with status $?: see $data/m${members[$ended]}.log" >&2
      status=1
    }
    unset "members[$ended]"
  done
done
echo 'stopped.'
exit "$status"
