#!/usr/bin/env bash
# Runs `lockstep check` on the recorded responses of real members. They must pass at first, and fail after a member is
# started on an older copy of its data directory, which loses a write and causes a stale read.
#
#   answers_test.sh LOCKSTEPD LOCKSTEP MANUAL
#
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
program="$(readlink -f "$2")"
manual="$(readlink -f "$3")"
folder="${TEST_TMPDIR:-$(mktemp -d)}/answers"
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT

fail() {
  echo "FAIL: $*" >&2
  exit 1
}
lockstep() { "$program" "$@"; }
client() { ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" "$@" >/dev/null; }
has_answers() { [[ $(lockstep check "$cluster_folder"/m? 2>&1) =~ (^|$'\n')$1\ answer ]]; }
# Waits until the members have written $1 responses to their data directories.
record() { retry has_answers "$1" || fail "not $1 responses on disk: $(lockstep check "$cluster_folder"/m? 2>&1)"; }
count_answers() { { lockstep check "$1" 2>&1 || true; } | grep -oP '^\d+(?= answers? of)' || echo 0; }
# Some of member 1's responses have no salt. It must serve only the $1 others.
expect_refusal() {
  local name
  for name in $(curl -sf "${client_url[1]}/recording" | cut -d ' ' -f 1); do
    curl -sf "${client_url[1]}/recording/$name" || true
  done >"$folder/served.recording"
  (($(count_answers "$folder/served.recording") == $1)) || fail 'unsalted hashes are served, or salted ones are not'
  [[ $(lockstep recording save "${client_url[1]}" --output="$folder/refused" 2>&1) == *'from the data directory'* ]] ||
    fail 'the refusal does not say what to do'
}

# ---- Run the manual's commands on three healthy members.
start_cluster "$lockstepd" "$folder/three" 3 --record-answers --record-answers-salt=pepper \
  --heartbeat-interval=100 --election-timeout=1000
for number in 1 2 3 4 5; do
  client put secret "value$number"
  client get secret
  client txn <<<$'mod("secret") > "0"\n\nput other '"$number"$'\nget secret\n\n\n'
done
client del other
client get other
record 17
cd "$folder/three"
for number in 1 2 3; do declare "C$number=${client_url[$number]}"; done
page="$(awk '/^#/ { on = ($0 == "## Check client responses") } on && /^    /' "$manual")"
[[ -n $page ]] || fail "no such page in $manual"
eval "$page" >verdict || fail "the page's commands: $(cat verdict)"
cat verdict
grep -q '^linearizable' verdict || fail 'it does not say that all is well'
if grep -qE 'secret|value1|pepper' ./*.recording; then fail 'a key, a value or the salt is in a recording'; fi
lockstep replay m1.recording m2.recording m3.recording >story || fail "they do not replay: $(tail -n 3 story)"
stop_cluster

# ---- Start a single member on an older copy of its data directory.
start_cluster "$lockstepd" "$folder/one" 1 --record-answers
client put secret old
record 1
stop_member 1 KILL
cp -r "$folder/one/m1" "$folder/one/older"
start_member 1
await_ready 1
client put secret new # Revision 3.
record 2
stop_member 1 KILL
mv "$folder/one/m1" "$folder/one/before"
mv "$folder/one/older" "$folder/one/m1"
lockstep check "$folder/one/before" || fail 'it was right until then'
lockstep recording save "$folder/one/before" --output=damaged.recording
head -c 100 damaged.recording >silent.recording
[[ $(lockstep check damaged.recording silent.recording 2>&1) == *'silent.recording has no responses'* ]] ||
  fail 'a recording without responses is not named'
printf damage | dd of=damaged.recording bs=1 seek=50 conv=notrunc status=none
if lockstep check damaged.recording; then fail 'a damaged recording passes'; fi
start_member 1
await_ready 1
client get secret       # The member now runs on an older copy of its data, so this returns an outdated value.
client put another word # Revision 3 is reused, so the earlier write is lost.
client get secret
record 4
stop_member 1 KILL
echo secret >keys
if lockstep check --keys=keys "$folder/one/before" "$folder/one/m1" >verdict; then fail "nothing is found: $(cat verdict)"; fi
cat verdict
grep -A1 'WRONG: a get of .secret. at member 1' verdict | grep -q 'told of revision 2, though revision 3 had been returned' || fail 'the stale read is not found'
grep -A1 'WRONG: a put of key [0-9a-f]* at member 1' verdict | grep -q 'made revision 3' || fail 'the lost write is not found'
stop_cluster

# ---- Serve only salted hashes, whatever the flags of earlier starts were.
start_cluster "$lockstepd" "$folder/salts" 1
restart() {
  stop_member 1
  start_member 1 "$@"
  await_ready 1
}
puts=0
for step in 0: 1:pepper 2:pepper 0:; do
  restart --record-answers "--record-answers-salt=${step#*:}"
  client put "key$((++puts))" value
  record "$puts"
  expect_refusal "${step%:*}"
done
restart
expect_refusal 0
echo PASS
