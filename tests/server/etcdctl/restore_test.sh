#!/usr/bin/env bash
# Tests restores with real processes: cluster identity, several members, etcdutl's flags, interruptions and migration.
#
#   restore_test.sh LOCKSTEPD [DIR]
#
# PARTS selects a subset of the test functions that are listed at the end of this file.
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh, checks.sh and certificates.sh are sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
top="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/restore"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
source "$here/certificates.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3
timing_flags=(--heartbeat-interval=100 --election-timeout=1000)

ctl() { etcdctl --endpoints="${client_url[$1]}" "${@:2}"; }
header() { ctl "$1" get none -w json | sed -E "s/.*\"$2\":([0-9]+).*/\1/"; } # NUMBER FIELD
log_of() { cat "$cluster_folder/m$1.log"; }
# `restore NUMBER BACKUP [FLAGS...]` replaces a stopped member's data directory, using the member's usual start flags.
restore() {
  rm -rf "$cluster_folder/m$1"
  "$lockstepd" restore "$2" --name="m$1" --data-dir="$cluster_folder/m$1" --initial-cluster="$cluster_initial" \
    --initial-advertise-peer-urls="${peer_url[$1]}" --initial-cluster-token=test "${@:3}"
}
restore_ok() { expect "m$1 is restored" '"msg":"restored"' restore "$@"; }
start() {
  local number
  for number; do start_member "$number"; done
  for number; do await_ready "$number"; done
}
# Checks that member $1 exits with the message $2 instead of serving.
expect_refusal() {
  start_member "$1"
  await 'the start is refused' "$2" log_of "$1"
  if wait "${member_pid[$1]}"; then fail 'the refused start exits with status 0'; fi
  unset "member_pid[$1]"
}
# Fails unless the three members have the same cluster id, and a compare-and-swap that is sent to each of them succeeds
# exactly once.
expect_one_cluster() {
  local number granted=0
  for number in 1 2 3; do
    [[ $(header "$number" cluster_id) == "$(header 1 cluster_id)" ]] || fail "m$number is in another cluster"
    if ctl "$number" txn <<<$'value("owner") = "nobody"\n\n'"put owner m$number"$'\n\n' | grep SUCCESS >/dev/null; then
      granted=$((granted + 1))
    fi
  done
  ((granted == 1)) || fail "$granted members granted the same compare-and-swap"
  echo 'ok one cluster'
}

identity() {
  start_cluster "$lockstepd" "$top/identity" 1
  ctl 1 put key value >/dev/null
  ctl 1 snapshot save "$top/first" >/dev/null 2>&1
  local ids=("$(header 1 cluster_id)") backup
  # The test restores one backup twice with the original flags, and then restores a backup of the restored cluster.
  for backup in first first again; do
    stop_member 1
    restore_ok 1 "$top/$backup"
    start 1
    expect 'the key is there' value ctl 1 get key
    ids+=("$(header 1 cluster_id)")
    ctl 1 snapshot save "$top/again" >/dev/null 2>&1
  done
  [[ $(printf '%s\n' "${ids[@]}" | sort -u | wc -l) == 4 ]] || fail "a cluster id recurs: ${ids[*]}"
}

members() {
  start_cluster "$lockstepd" "$top/members" 3 "${timing_flags[@]}"
  ctl 1 put owner nobody >/dev/null
  ctl 1 snapshot save "$top/early" >/dev/null 2>&1
  ctl 1 put later write >/dev/null
  ctl 1 snapshot save "$top/late" >/dev/null 2>&1
  local original number
  original="$(header 1 cluster_id)"
  stop_cluster

  restore_ok 1 "$top/early"
  restore_ok 2 "$top/early"
  start_member 1
  start_member 2 --storage-engine=disk
  start_member 3
  await 'a member of the old cluster is not accepted' 'm3 (' log_of 1
  stop_member 3
  restore_ok 3 "$top/late"
  start_member 3
  await 'another backup is refused' 'the restored data differ: member m3' log_of 1
  stop_member 3
  restore_ok 3 "$top/early" --bump-revision=7 --mark-compacted
  start_member 3
  await 'another bump is refused' '--bump-revision=7' log_of 3
  for number in 1 2 3; do expect "m$number does not serve" 'not ready to serve' log_of "$number"; done
  stop_member 3
  restore_ok 3 "$top/early"
  start_member 3
  for number in 1 2 3; do await_ready "$number"; done
  expect_one_cluster
  [[ $(header 1 cluster_id) != "$original" ]] || fail 'the restored cluster has the old id'
  expect 'the later write is gone' 'not write' ctl 2 get later

  stop_member 1 KILL
  restore_ok 1 "$top/early"
  start_member 1
  await 'a second restore stays apart from the first' 'belongs to cluster' log_of 1
  expect 'and does not serve' 'not ready to serve' log_of 1
  await 'the first goes on' OK ctl 2 put later write
  stop_member 1
  start_member 1 --force-new-cluster
  await 'it is not forced beside the first' 'force-new-cluster is refused' log_of 1
  for number in 1 2 3; do stop_member "$number"; done
  start_member 1 --force-new-cluster
  await_ready 1
  expect 'a restored member can go on alone' nobody ctl 1 get owner
}

# Checks that restored members form one cluster over peer TLS, and that `lockstepd restore` needs no certificates.
peer_tls() {
  local pki="$top/pki" number
  make_authority "$pki"
  make_certificate "$pki" member "IP:$cluster_host"
  python3 "$here/large_backup.py" "$top/small" 1 1
  cluster_program="$lockstepd"
  cluster_folder="$top/tls"
  cluster_flags=(--peer-cert-file="$pki/member.pem" --peer-key-file="$pki/member.key" --peer-client-cert-auth
    --peer-trusted-ca-file="$pki/ca.pem" "${timing_flags[@]}")
  for number in 1 2; do
    assign_urls "$number"
    # shellcheck disable=SC2004  # peer_url is an associative array, so its index needs the $.
    peer_url[$number]="${peer_url[$number]/http:/https:}"
  done
  cluster_initial="m1=${peer_url[1]},m2=${peer_url[2]}"
  for number in 1 2; do restore_ok "$number" "$top/small"; done
  start 1 2
  expect 'the key is there' /registry ctl 2 get '' --prefix --keys-only
}

flags() {
  start_cluster "$lockstepd" "$top/flags" 1 --backup-format="$1" --storage-engine="$2"
  local lease revision key directory="$cluster_folder/m1" backup="$top/flags.$1"
  lease="$(ctl 1 lease grant 5000 | awk '{ print $2 }')"
  for key in b a c b; do ctl 1 put "$key" "value-$key" --lease="$lease" >/dev/null; done
  ctl 1 compact 3 >/dev/null
  ctl 1 del c >/dev/null
  revision="$(header 1 revision)"
  ctl 1 get '' --prefix -w fields | sed -n '/"Key"/,$p' >"$top/keys"
  ctl 1 snapshot save "$backup" >/dev/null 2>&1
  stop_member 1

  rm -rf "$directory"
  expect 'flags may come first, as in the manual of Kubernetes' '"msg":"restored"' "$lockstepd" --data-dir "$directory" \
    snapshot restore --bump-revision 1000000000 --mark-compacted "$backup" --name m1 \
    --initial-advertise-peer-urls "${peer_url[1]}"
  start 1
  [[ $(header 1 revision) == $((revision + 1000000000)) ]] || fail "the revision is $(header 1 revision)"
  ctl 1 get '' --prefix -w fields | sed -n '/"Key"/,$p' | diff "$top/keys" - || fail 'the bump changed the keys'
  if [[ $1 == etcd ]]; then
    ctl 1 snapshot save "$top/bumped" >/dev/null 2>&1
    expect 'a backup has the bump' ", $((revision + 1000000000)), " etcdctl snapshot status "$top/bumped"
  fi
  expect 'a watch from the old cluster fails' 'has been compacted' \
    timeout 120 etcdctl --endpoints="${client_url[1]}" watch a --rev=$((revision + 100))
  ctl 1 lease revoke "$lease" >/dev/null
  expect 'the keys still have their lease' 'not value' ctl 1 get '' --prefix
  stop_member 1
  expect 'a used directory is refused' "holds a member's files" "$lockstepd" restore "$backup" --data-dir="$directory"
  start 1
  [[ $(header 1 revision) == $((revision + 1000000001)) ]] || fail 'the refused restore changed the directory'
  stop_member 1

  expect 'a bump needs --mark-compacted' 'go together' restore 1 "$backup" --bump-revision=5
  expect 'and the reverse' 'go together' restore 1 "$backup" --mark-compacted
  expect 'a bump is not kept' contradicts restore 1 "$backup" --bump-revision=5 --mark-compacted --keep-revision
  expect 'a bump cannot overflow' 'above the limit' restore 1 "$backup" --bump-revision=9223372036854775807 --mark-compacted
  expect 'a server takes no bump' "flag of 'lockstepd restore" "$lockstepd" --bump-revision=5 --data-dir="$directory"
  expect 'one path is needed' 'exactly one path' "$lockstepd" restore --data-dir="$directory"
  head -c -32 "$backup" >"$top/bare"
  expect 'a backup without a checksum is refused' 'not "restored"' restore 1 "$top/bare"
  expect_refusal 1 'did not finish'
  [[ -z $(find "$directory" -type f -size +0) ]] || fail 'a failed restore leaves data'
  expect 'a missing backup is refused' 'No such file' restore 1 "$top/missing"
  expect_refusal 1 'did not finish'
  restore_ok 1 "$top/bare" --skip-hash-check
  restore_ok 1 <(cat "$top/bare" && head -c 32 /dev/zero) --skip-hash-check
  start 1
  expect 'and is complete with --skip-hash-check' value-b ctl 1 get b
  stop_member 1
  rm -rf "$directory"
}
etcd_format() { flags etcd disk; }
own_format() { flags lockstep memory; }

interrupted() {
  start_cluster "$lockstepd" "$top/interrupted" 1
  ctl 1 put key value >/dev/null
  ctl 1 snapshot save "$top/whole" >/dev/null 2>&1
  stop_member 1
  local arguments=(--name=m1 --data-dir="$cluster_folder/m1" --initial-advertise-peer-urls="${peer_url[1]}")
  rm -rf "$cluster_folder/m1"
  # The restore reads its backup from a pipe that stays open, so it blocks and can be interrupted.
  mkfifo "$top/pipe"
  exec 4<>"$top/pipe"
  "$lockstepd" restore "$top/pipe" "${arguments[@]}" 2>"$cluster_folder/mrestore.log" &
  member_pid[restore]=$!
  await 'the restore reports progress' 'restore progress' log_of restore
  expect_refusal 1 'another process is using'
  stop_member restore KILL
  exec 4>&-
  expect_refusal 1 'did not finish'
  expect 'a failed second attempt' 'the backup is incomplete or damaged' "$lockstepd" restore "$0" "${arguments[@]}"
  expect_refusal 1 'did not finish'
  expect 'the third attempt works' '"msg":"restored"' "$lockstepd" restore "$top/whole" "${arguments[@]}"
  start 1
  expect 'with the key' value ctl 1 get key
  stop_member 1
  mv "$cluster_folder/m1" "$top/kept"
  expect 'another restore fails' 'incomplete or damaged' "$lockstepd" restore "$0" "${arguments[@]}"
  cp -a "$top/kept/." "$cluster_folder/m1"
  expect_refusal 1 'delete the file restore.state'
  rm "$cluster_folder/m1/restore.state"
  start 1
  expect 'the files that were put back serve' value ctl 1 get key
}

migration() {
  start_cluster "$(command -v etcd)" "$top/migration" 3 "${timing_flags[@]}"
  ctl 1 put owner nobody >/dev/null
  local number command
  for number in 1 2 3; do expect "m$number has the write" nobody ctl "$number" get owner; done
  for number in 1 2 3; do kill -STOP "${member_pid[$number]}"; done
  for number in 1 2 3; do stop_member "$number" KILL; done
  # Operators drop --initial-cluster after the first start. The restore command that lockstepd suggests in its error
  # message must therefore work without that flag.
  cluster_program="$lockstepd"
  cluster_initial=''
  for number in 1 2 3; do
    expect_refusal "$number" 'holds the files of an etcd member'
    command="$(log_of "$number" | sed -nE "s/.*run 'lockstepd (restore [^']*)'.*/\1/p")"
    expect 'the printed command imports the member' '"msg":"restored"' bash -c "\"\$0\" $command" "$lockstepd"
    start_member "$number" --data-dir="$cluster_folder/m$number.lockstep"
  done
  for number in 1 2 3; do await_ready "$number"; done
  expect_one_cluster
}

# Restores a backup in each format. Each backup is larger than the memory that the restore may use.
memory_cap() {
  if grep -qE '__[at]san_init' "$lockstepd"; then
    echo "SKIPPED: a sanitizer's shadow memory does not fit under any cap"
    return
  fi
  start_cluster "$lockstepd" "$top/memory" 1 --storage-engine=disk --cache-bytes=16777216
  stop_member 1
  python3 "$here/large_backup.py" "$top/large" 8000 16000
  (ulimit -d $((112 * 1024)) && restore_ok 1 "$top/large" --keep-revision)
  start 1
  etcdctl --endpoints="${client_url[1]}" --command-timeout=5m snapshot save "$top/large" >/dev/null 2>&1
  stop_member 1
  (ulimit -d $((112 * 1024)) && restore_ok 1 "$top/large")
  rm "$top/large"
  start 1
  expect 'all keys are there' '"count":8000' ctl 1 get '' --prefix --keys-only --limit=1 -w json
  stop_member 1
  rm -rf "$cluster_folder"
}

mkdir -p "$top"
for part in ${PARTS:-identity members peer_tls etcd_format own_format interrupted migration memory_cap}; do
  echo "== $part"
  "$part"
  stop_cluster
done
echo PASS
