#!/usr/bin/env bash
# ./run filestore: runs the servers of a file store on this machine until Ctrl-C, or else the client if it is given a
# command. FILESTORE_SERVER and FILESTORE name the two programs.
set -euo pipefail

usage() {
  cat <<'END'
usage: ./run filestore [--processes=N] [--data=DIRECTORY] [--bulk=DIRECTORY] [--port=PORT] [-- FLAGS OF THE SERVERS]
       ./run filestore put|get|list|delete|status ...    (see ./run filestore list --help)

Starts a file store on 127.0.0.1, and stops it on Ctrl-C.

  --processes=N      3, 4 or 5 servers (default: as many as the directory has, or 5)
  --data=DIRECTORY   keeps the servers' state and output there (default: filestore-data)
  --bulk=DIRECTORY   keeps the files' data there instead, for example on another disk
  --port=PORT        server N serves clients at PORT + N, its peers at PORT + 10 + N, and metrics at PORT + 20 + N
                     (default: 7400)
END
}

fail() {
  echo "filestore: $2" >&2
  exit "$1"
}

for argument in "$@"; do
  [[ $argument == -- ]] && break
  [[ $argument == -* ]] || exec "$FILESTORE" "$@"
done

count='' data=filestore-data bulk='' port=7400
while [[ $# -gt 0 ]]; do
  case "$1" in
    --processes=[345]) count="${1#*=}" ;;
    --data=?*) data="${1#*=}" ;;
    --bulk=?*) bulk="${1#*=}" ;;
    --port=*) port="${1#*=}" ;;
    --) shift && break ;;
    -h | --help) usage && exit 0 ;;
    *) usage >&2 && fail 2 "invalid argument '$1'" ;;
  esac
  shift
done
[[ $port =~ ^[1-9][0-9]{0,4}$ && $port -le 65510 ]] || fail 2 '--port needs a number from 1 to 65510'

# The number of servers decides which servers host each Raft group, so it is stored in the data directory.
mkdir -p -- "$data" ${bulk:+"$bulk"}
exec {lock}>>"$data/processes"
flock --nonblock "$lock" || fail 1 "a file store is already running in $data"
stored="$(<"$data/processes")"
[[ -z $count || -z $stored || $count == "$stored" ]] || fail 2 "$data belongs to $stored processes"
count="${stored:-${count:-5}}"

peers=() clients=''
for ((i = 1; i <= count; i++)); do
  peers+=("127.0.0.1:$((port + 10 + i))")
  clients+="${clients:+,}127.0.0.1:$((port + i))"
done

# Replaces the calling shell with server $1, which gets the other arguments as flags.
serve() {
  exec "$FILESTORE_SERVER" ${bulk:+"--bulk=$bulk/$1"} "--metrics=127.0.0.1:$((port + 20 + $1))" "${@:2}" -- \
    "$1" "$data/$1" "127.0.0.1:$((port + $1))" "${peers[@]}" {lock}>&-
}

if [[ -z $stored ]]; then
  for ((i = 1; i <= count; i++)); do (serve "$i" --create "$@") || fail 1 "server $i could not be created"; done
  echo "$count" >&"$lock"
fi

# shellcheck disable=SC2317  # The traps call it.
stop() {
  local status=$? pid
  trap '' INT TERM HUP
  for pid in $(jobs -p); do kill "$pid" 2>/dev/null || true; done
  for pid in $(jobs -p); do wait "$pid" || status=1; done
  exit "$status"
}
trap stop EXIT
trap 'exit 0' INT TERM HUP

pids=()
for ((i = 1; i <= count; i++)); do
  : >"$data/$i.log"
  serve "$i" "$@" >>"$data/$i.log" 2>&1 &
  pids[i]=$!
done
for ((i = 1; i <= count; i++)); do
  until grep -q '^listening for clients' -- "$data/$i.log"; do
    kill -0 "${pids[i]}" 2>/dev/null || fail 1 "server $i did not start: $(tail -n 20 -- "$data/$i.log")"
    sleep 0.1
  done
done
# These two commands succeed once every group has a leader.
for command in status list; do
  "$FILESTORE" "--servers=$clients" --timeout=120 "$command" >/dev/null || fail 1 "see the servers' output in $data"
done

echo "The file store is ready, in $data. Its servers are the processes ${pids[*]}. Ctrl-C stops them."
[[ $port -eq 7400 ]] || echo "export FILESTORE_SERVERS=$clients"
# The store keeps running if a server is killed.
wait
fail 1 "all servers have exited; see their output in $data"
