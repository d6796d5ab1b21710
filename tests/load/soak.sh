#!/usr/bin/env bash
# ./run soak: loads three members for a long time and kills the leader every minute. Fails, with status 1, if an acknowledged
# write is lost, a watch misses a change, memory grows, the members' recordings replay slower than 20 times real time, or the
# responses to clients are not linearizable.
#
#   ./run soak [--minutes=N] [--kill-seconds=N] [--clients=N]
#
# LOCKSTEPD names the daemon, and LOCKSTEP the program that replays the recordings. The members run on loopback. It needs Go
# and Debian's golang-etcd-server-dev. A member's peak memory in the last third of the run may exceed the peak in the middle
# third by at most 25% plus 16 MiB.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../support/cluster.sh"

minutes=30 kill_seconds=60 clients=48
for argument in "$@"; do
  case "$argument" in
    --minutes=*) minutes="${argument#*=}" ;;
    --kill-seconds=*) kill_seconds="${argument#*=}" ;;
    --clients=*) clients="${argument#*=}" ;;
    -h | --help) sed -n '2,11s/^# \?//p' "${BASH_SOURCE[0]}" && exit 0 ;;
    *) sed -n '2,11s/^# \?//p' "${BASH_SOURCE[0]}" >&2 && exit 2 ;;
  esac
done
work="$(mktemp -d)"
soak="${SOAK:-$work/soak}"
finish() {
  stop_cluster
  rm -rf "$work"
}
trap finish EXIT
[[ -x $soak ]] || (cd "$here/soak" && GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE="${GOCACHE:-$work/go}" go build -o "$soak" soak.go)

leader_number() {
  local number
  for number in "${!member_pid[@]}"; do
    if [[ "$(curl -s -m 2 "${client_url[$number]}/metrics")" == *'etcd_server_is_leader 1'* ]]; then
      echo "$number"
      return
    fi
  done
}
# SECOND MIB of each member, every two seconds.
sample() {
  local number
  for number in "${!member_pid[@]}"; do
    awk -v at="$1" '/VmRSS/ { print at, $2 / 1024 }' "/proc/${member_pid[$number]}/status" 2>/dev/null || true
  done >>"$work/memory"
}
peak() { awk -v from="$1" -v to="$2" '$1 >= from && $1 < to && $2 > most { most = $2 } END { printf "%d", most }' "$work/memory"; }

total="$(awk -v m="$minutes" 'BEGIN { print int(m * 60) }')"
start_cluster "$LOCKSTEPD" "$work/members" 3 --log-level=info --record-answers --recording-bytes=$((1 << 30))
# As much of the past is kept in the middle third as in the last.
"$soak" -endpoints "$ENDPOINTS" -clients "$clients" -seconds "$total" -keep $((total > 360 ? 45 : total / 8)) >"$work/out" 2>"$work/err" &
client=$!
begun=$SECONDS next=$kill_seconds kills=0
while kill -0 "$client" 2>/dev/null; do
  sleep 2
  now=$((SECONDS - begun))
  sample "$now"
  if ((now >= next && now < total)); then
    next=$((next + kill_seconds))
    victim="$(leader_number)"
    [[ -n $victim ]] || continue
    stop_member "$victim" KILL
    kills=$((kills + 1))
    sleep 3
    start_member "$victim"
  fi
done
status=0
wait "$client" || status=1
cat "$work/out"
grep '^soak:' "$work/err" | head -n 20 || true
middle="$(peak $((total / 3)) $((total * 2 / 3)))"
last="$(peak $((total * 2 / 3)) "$total")"
echo "leaders killed: $kills | MiB of the largest member: middle third $middle, last third $last"
if ((kills == 0)); then
  echo 'FAIL: no leader was killed' && status=1
fi
if ((last > middle * 5 / 4 + 16)); then
  echo 'FAIL: memory grows' && status=1
fi
stop_cluster
# Every step again, and every property.
replayed=$SECONDS
if "$LOCKSTEP" replay "$work"/members/m[123] >"$work/story"; then
  speed=$((total / (SECONDS - replayed + 1)))
  echo "$(tail -n 1 "$work/story") $speed times as fast as it was."
  if ((speed < 20 && total >= 600)); then
    echo 'FAIL: the replay is slow' && status=1
  fi
else
  grep -E 'VIOLATION|DID SOMETHING ELSE|^[0-9]+ ' "$work/story" | head -n 20
  echo 'FAIL: the members did what they should not' && status=1
fi
# And each answer that a client was given.
if "$LOCKSTEP" check "$work"/members/m[123] >"$work/verdict"; then
  cat "$work/verdict"
else
  head -n 20 "$work/verdict"
  echo 'FAIL: what clients were told cannot be' && status=1
fi
if [[ $status -eq 0 ]]; then echo 'PASS: nothing acknowledged is lost, watches miss nothing, memory does not grow'; else echo FAIL; fi
exit "$status"
