#!/usr/bin/env bash
# Checks the Coq proof, checks traces of the Raft core with the proof's checker, and tests that both checks can fail.
# The last line of output is `N passed, N failed`.
# shellcheck disable=SC2317  # `check` calls functions by their names.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."

directory="$(mktemp -d)"
trap 'rm -rf "$directory"' EXIT
passed=0 failed=0

# Runs one check, and shows its output if it fails.
check() {
  local name="$1" begin="$SECONDS"
  shift
  if ("$@") >"$directory/log" 2>&1 </dev/null; then
    passed=$((passed + 1))
    echo "passed  $name ($((SECONDS - begin)) s)"
  else
    failed=$((failed + 1))
    echo "FAILED  $name"
    cat "$directory/log"
  fi
}

# Succeeds if a command exits with status $1 and prints a line that matches $2.
expect() {
  local wanted="$1" pattern="$2" output status=0
  output="$("${@:3}" 2>&1)" || status=$?
  echo "$output"
  [[ $status -eq $wanted ]] && grep -qE "$pattern" <<<"$output"
}

# Runs tools/prove.sh on a tiny stand-in for the proof, whose Theorems.v contains only the text $1.
prove_text() {
  mkdir -p "$directory/sources"/{lemmas,checker}
  touch "$directory/sources"/{Counterexamples.v,lemmas/Empty.v,checker/empty.ml}
  echo "$1" >"$directory/sources/Theorems.v"
  LOCKSTEP_PROOF_SOURCES="$directory/sources" LOCKSTEP_BUILD_DIRECTORY="$directory" tools/prove.sh
}

# Edits the printed Raft steps of a scenario with the sed program $1, and runs the proof's checker on the result.
check_changed_steps() {
  bazel-bin/tests/raft/proof/file_steps traces/scenarios/read-at-a-follower.scenario | sed -E "$1" | .build/proof/checker
}

# Does the same with the steps of 30 seeds.
check_changed_seeds() { bazel-bin/tests/raft/proof/seed_steps core 1 30 | sed -E "$1" | .build/proof/checker; }

# Edits the untrusted translator with the sed program $1, and runs the resulting checker on the planted bug D1, which
# acknowledges entries before they are written.
check_changed_translator() {
  local steps="$PWD/bazel-bin/tests/mutants/D1_steps" copy
  copy="$(mktemp -dp "$directory")"
  cp .build/proof/*.{ml,mli} "$copy" && cd "$copy" && sed -Ei "$1" translator.ml &&
    ocamldep -sort ./*.mli ./*.ml | xargs ocamlopt -w -a -o checker && "$steps" core 1 5 | ./checker
}

# Prints the records of the block named $1 in cases.txt.
case_steps() { sed -n "/^$1|/,/^\$/s/^  //p" tests/raft/proof/cases.txt | sed 's/; /\n/g'; }

# Runs the checker on that block.
check_case() {
  local steps
  steps="$(case_steps "$1")"
  timeout 60 .build/proof/checker <<<"${steps/ELECTED/$(case_steps ELECTED)}"
}

check 'the proof' expect 0 '^15 theorems proved' ./run prove
check 'the proof about the source' expect 0 '^13 theorems proved about the translation' ./run prove
check 'a skipped proof fails' expect 1 'must not assume' prove_text 'Lemma unused : False. Admitted.'
check 'a wrong proof fails' expect 1 'Coq rejects' prove_text 'Theorem wrong : 1 = 2. Proof. reflexivity. Qed.'
check "an axiom of Coq's library fails" expect 1 'depends on the assumptions' prove_text \
  $'Require Import Classical_Prop.\nTheorem either : forall P, P \\/ ~ P. Proof. exact classic. Qed.'

check 'the translator refuses what it cannot express' tests/raft/proof/translator_test.py
check 'the translation equals the core, and the host allows its runs' ./run prove --compare=10 --start-seed=1
check 'the comparison takes every reachable branch' ./run prove --compare=200 --start-seed=1 --branches
check 'bugs in the translator' ./run prove --translator-bugs=ignored-alias
check 'a planted bug breaks the proof about the source' ./run prove --break-proof=V8
check 'a planted bug falsifies a theorem about the source' ./run prove --refute=D2

check 'scenario files and golden traces' expect 0 ' 0 refused, 0 stopped by another check, 10 outside' \
  ./run prove traces/scenarios/*.scenario traces/golden/*.trace
check 'seeds of the simulator' ./run prove --seeds=100 --start-seed=1
check 'recordings of a real cluster' ./run prove tests/sim/recording/kept/outages?.recording
check 'recordings with wrong clocks' ./run prove tests/sim/recording/kept/skewed?.recording
check 'random logs of sessions' ./run prove --seeds=200 --stack=sessions --start-seed=1
check 'walks over the specification' ./run prove --seeds=200 --stack=spec --start-seed=1
check 'planted bugs' ./run prove --planted=C1,C13,D1,D2,D8,E1,M1,Q1,R2,R6,R23,V8
check 'a preset log is outside the assumptions' expect 2 '^OUTSIDE ' ./run prove traces/scenarios/figure-7.scenario
check 'a file of another kind is an error' expect 2 '^prove: README.md' ./run prove README.md

check 'a vote before its write is refused' expect 1 'step [0-9]+ of node 1: guard term_durable_before_send' \
  check_changed_steps 's/^s [1-9][0-9]* /s 0 /'
check 'a write that never completes is refused' expect 1 'guard ack_durable' \
  check_changed_steps '/^l /s/^l [0-9]+/l 999/'
check 'a write that omits an entry is refused' expect 1 'disk: the writes' \
  check_changed_seeds '/^m /,/^\./s/^(l [0-9]+) 2 [0-9]+ [0-9]+ [0-9]+ 0 /\1 1 /'
check 'a write of another entry is refused' expect 1 'observation Disk' \
  check_changed_seeds '/^m /,/^\./s/^(l [0-9]+ 1 [0-9]+ [0-9]+) [1-9][0-9]* /\1 999999 /'
check 'applying an uncommitted entry is refused' expect 1 'guard apply_committed' check_changed_steps 's/^a 1 1$/a 1 2/'
check 'an applied index without its entries is refused' expect 1 'observation Applied' check_changed_steps '/^a /d'
check 'a second outcome is refused' expect 1 'observation Outcome' check_changed_steps '/^o /p'
check 'a translator cannot complete writes early' expect 1 'disk: the writes' \
  check_changed_translator 's/^ +issue_entries c n life id entries$/&; write_done c n life id/'
check 'a translator cannot hide a message' expect 1 'observation Sent' \
  check_changed_translator 's/^ +\| Sends \(after_write/| Sends (_, { payload = Body (Ack _) }) -> () &/'
check 'steps that end early are not accepted' expect 1 '^STOPPED ' check_changed_steps '/^E/d'
check 'malformed steps are an error' expect 2 'line [0-9]+ of the steps' check_changed_steps 's/^d /d x/'
while IFS='|' read -r name status pattern; do
  check "$name" expect "$status" "$pattern" check_case "$name"
done < <(grep '^[a-z]' tests/raft/proof/cases.txt)

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
