#!/usr/bin/env bash
# ./run prove: checks the Coq proof in spec/proof, and checks traces of the Raft core with a checker extracted from it.
#
# ./run installs Coq first. The tests in tests/raft/proof set the two variables below to check a modified copy of the proof.
set -euo pipefail

root="$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.." && pwd)"
sources="${LOCKSTEP_PROOF_SOURCES:-$root/spec/proof}"
work="${LOCKSTEP_BUILD_DIRECTORY:-$root/.build}/proof"
# All clones share the proofs that Coq has accepted, by the hash of their inputs. This directory may be deleted.
export LOCKSTEP_PROOF_CACHE="$HOME/.cache/lockstep-bazel/coq"

# A check of at least this many simulator seeds, or random walks over the specification, fails unless it exercises
# every action of the proof's model.
seeds_for_coverage=2000
walks_for_coverage=200
# A planted bug must be refused within the first number of seeds. A known miss is tried only on the second number.
planted_seeds=2000
missed_seeds=300
session_source=runtime/machine/sessions.cc

usage() {
  cat <<EOF
usage: ./run prove                      check the proofs about the protocol and the core, and print their theorems
       ./run prove FILE...              check traces, scenario files, or the recordings of all members of a cluster
       ./run prove --seeds=N            check N fresh seeds of the core stack and of the full stack
                   [--start-seed=S]     ... beginning with seed S
                   [--stack=NAME]       ... of one stack: core, full, service, spec (random walks over spec/model),
                                        or sessions (random logs for SessionMachine)
       ./run prove --planted[=ID,...]   check that the checker alone detects the bugs in tests/raft/proof/planted.txt
       ./run prove --compare=N          compare the core with its translation to Coq on the scenario files, on directed
                                        calls, and on N fresh seeds of the core stack and of the full stack, and check
                                        that the proof's host allows the runs of these seeds
                   [--start-seed=S] [--stack=core|full]
                   [--branches]         ... but mutate nothing, skip the host, and require every reachable branch
       ./run prove --translator-bugs[=NAME,...]
                                        check that the comparison detects the bugs in tests/raft/proof/translator_bugs.txt
       ./run prove --break-proof[=ID,...]
                                        check that the bugs in tests/raft/proof/proof_breakers.txt break the core's proof
       ./run prove --refute[=ID,...]    check that the bugs in tests/raft/proof/refutations.txt falsify the core's theorems
       ./run prove --renamed            check the core's proof after renaming all local variables

Exit status: 0 proved or accepted; 1 the proof fails or a run is rejected; 2 nothing could be checked.
EOF
}

die() {
  echo "prove: $2" | cat -v >&2
  exit "$1"
}

# Prints the names of the theorems that are reported and audited.
theorems() { sed -n 's/^Theorem \([a-z_]*\).*/\1/p' "$sources/Theorems.v" "$sources/Counterexamples.v"; }

coq() { coqc -q -R . Lockstep "$@"; }

# Compiles the proof in $work, audits it, and builds the checker, unless that has been done for these sources.
build_proof() {
  local stamp file kept
  local -a files
  stamp="$(coqc --version && sha256sum <"$root/tools/prove.sh" && cd "$sources" && sha256sum ./*.v lemmas/*.v checker/*.ml*)"
  [[ -f $work/stamp && $(<"$work/stamp") == "$stamp" ]] && return
  rm -rf "$work"
  mkdir -p "$work" "$LOCKSTEP_PROOF_CACHE"
  kept="$LOCKSTEP_PROOF_CACHE/$(sha256sum <<<"$stamp" | cut -d' ' -f1).tar"
  if [[ -f $kept ]]; then
    echo "Coq has checked this proof before ($kept)" >&2
    tar -xf "$kept" -C "$work"
    echo "$stamp" >"$work/stamp"
    return
  fi
  echo 'Checking the proof with Coq' >&2
  cp -r "$sources"/*.v "$sources/lemmas" "$sources"/checker/*.ml* "$work"
  cd "$work"

  # Coq's `Print Assumptions`, used below, finds only the assumptions that the theorems depend on. This grep also
  # finds those in unused lemmas.
  if grep -nE '\b(Admitted|admit|give_up|Axioms?|Parameters?|Conjectures?|Abort)\b' ./*.v lemmas/*.v >&2; then
    die 1 'the proof must not assume or skip anything; see the lines of spec/proof above'
  fi
  read -ra files <<<"$(coqdep -R . Lockstep -sort ./*.v lemmas/*.v)"
  for file in "${files[@]}"; do
    coq "$file" >&2 || die 1 "Coq rejects spec/proof/${file#./}"
  done
  {
    echo 'From Lockstep Require Import Theorems Counterexamples.'
    echo "Definition all_theorems := (tt, $(theorems | paste -sd ,))."
    echo 'Print Assumptions all_theorems.'
  } >Audit.v
  coq Audit.v >assumptions
  if [[ $(<assumptions) != 'Closed under the global context' ]]; then
    cat assumptions >&2
    die 1 'a theorem depends on the assumptions above'
  fi
  # coqchk verifies the compiled files again with the kernel alone. It takes Coq's standard library as given.
  files=("${files[@]/%.v/.vo}")
  # shellcheck disable=SC2046  # The file names have no spaces.
  coqchk -silent -R . Lockstep $(printf -- '-norec %s ' "${files[@]}") >&2 || die 1 'coqchk rejects the compiled proof'

  ocamlopt -w -a -inline 100 -c proved.mli proved.ml
  ocamlopt -w +a-4-9-40-41-42-44-45-70 -warn-error +a -o checker proved.cmx \
    reader.ml names.ml judge.mli judge.ml cluster.ml translator.ml gaps.ml run.ml session_log.ml main.ml >&2
  tar -cf "$kept.$$" .
  mv "$kept.$$" "$kept"
  echo "$stamp" >stamp
  cd "$OLDPWD"
}

print_theorems() {
  sed -n '/^Definition [A-Z]/,/\.$/{p; /\.$/a\\
}' "$sources/Theorems.v"
  sed -n '/^Theorem /{:more; /\.$/!{N; b more}; p}' "$sources/Theorems.v" "$sources/Counterexamples.v"
  echo
  echo "$(theorems | wc -l) theorems proved, without axioms. docs/verification.md says what they cover."
}

build_targets() {
  echo 'Building the simulator (a first build takes 5 to 20 minutes on two cores)' >&2
  (cd "$root" && bazel build "$@" </dev/null >"$work/bazel.log" 2>&1) || {
    tail -n 30 "$work/bazel.log" >&2
    die 2 "the build failed (whole log: $work/bazel.log)"
  }
}

# The checker needs a large call stack, because its list functions recurse once for each log entry.
checker() { (ulimit -s "$(ulimit -Hs)" && exec "$work/checker" "$@"); }

check_files() {
  local -a statuses
  build_targets //tests/raft/proof:file_steps
  set +e
  # Both programs quote the files, so cat makes control characters visible.
  { "$root/bazel-bin/tests/raft/proof/file_steps" "$@" 2>&1 >&3 | cat -v >&2; } 3>&1 | checker | cat -v
  statuses=("${PIPESTATUS[@]}")
  set -e
  if [[ ${statuses[1]} -eq 0 && ${statuses[0]} -ne 0 ]]; then return 2; fi
  return "${statuses[1]}"
}

check_seeds() {
  local count="$1" first="$2" program=seed_steps enough=$seeds_for_coverage stack
  local -a options=(--counts)
  shift 2
  if [[ $1 == spec ]]; then program=spec_steps enough=$walks_for_coverage options+=(--spec); fi
  if [[ $count -ge $enough ]]; then options+=(--require-all); fi
  if [[ $1 == sessions ]]; then options=(); fi
  build_targets "//tests/raft/proof:$program"
  echo "Again: ./run prove --seeds=$count --start-seed=$first$([[ $# -gt 1 ]] || echo " --stack=$1")"
  for stack in "$@"; do
    # The spec_steps program has no STACK parameter. If $stack is "spec", the unquoted ${stack#spec} is empty, so the
    # shell passes no argument in its place.
    # shellcheck disable=SC2086
    "$root/bazel-bin/tests/raft/proof/$program" ${stack#spec} "$first" "$count" || exit
  done | checker "${options[@]}"
}

# Prints the expected result for the planted bug $1, as listed in tests/raft/proof/planted.txt.
expectation() { sed -n "s/^$1  *//p" "$root/tests/raft/proof/planted.txt"; }

# Prints the ids of the planted bugs that change a file whose path matches $1.
bugs_in() { grep -lE "^\+\+\+ b/($1)" "$root"/tests/mutants/patches/*.patch | sed 's|.*/||; s/\.patch$//' | sort -V; }

# Prints the planted bugs of the core and of SessionMachine, except those that planted.txt calls safe.
safety_bugs() {
  local id
  for id in $(bugs_in "core/|$session_source"); do [[ $(expectation "$id") == safe:* ]] || echo "$id"; done
}

# Runs the simulator $1 on stack $2 for $3 seeds, and prints the rule and the seed of the first step that the checker
# rejects. A planted bug may crash the simulator before its last steps are printed; the search then continues with the
# next seed.
first_refusal() {
  local seed=1 output crash='STOPPED core seed ([0-9]+): the steps end'
  local refusal='REFUSED [a-z]+ (seed [0-9]+), [^:]*: (guard|observation) ([A-Za-z_]*)'
  while [[ $seed -le $3 ]]; do
    output="$("$1" "$2" "$seed" $(($3 + 1 - seed)) | checker --first-refusal)" || true
    if [[ $output =~ $refusal ]]; then echo "${BASH_REMATCH[3]}, ${BASH_REMATCH[1]}" && return; fi
    [[ $output =~ $crash ]] || return 0
    seed=$((BASH_REMATCH[1] + 1))
  done
}

check_planted() {
  local id expected stack seeds verdict refused=0 unexpected=0
  local -a targets=()
  for id in "$@"; do targets+=("//tests/mutants:${id}_steps"); done
  build_targets "${targets[@]}"
  for id in "$@"; do
    expected="$(expectation "$id")"
    stack=core seeds=$planted_seeds
    if grep -qx "$id" <(bugs_in "$session_source"); then stack=sessions; fi
    if [[ $expected == *:* ]]; then seeds=$missed_seeds; fi
    verdict="$(first_refusal "$root/bazel-bin/tests/mutants/${id}_steps" "$stack" "$seeds")"
    if [[ -n $verdict ]]; then refused=$((refused + 1)); fi
    if [[ -n $verdict && $verdict == "$expected, "* ]]; then
      printf '%-4s refused by %s\n' "$id" "$verdict"
    elif [[ -z $verdict && $expected == *:* ]]; then
      printf '%-4s %s\n' "$id" "$expected"
    else
      printf '%-4s UNEXPECTED: %s; planted.txt says: %s\n' "$id" "${verdict:-not refused}" "${expected:-nothing}"
      unexpected=$((unexpected + 1))
    fi
  done
  echo "$refused of $# planted bugs refused, $unexpected unexpected results"
  [[ $unexpected -eq 0 ]]
}

main() {
  local argument seeds='' first='' id core_command=''
  local -a files=() stacks=() planted=() names=()
  for argument in "$@"; do
    case "$argument" in
      -h | --help) usage && exit 0 ;;
      --seeds=* | --compare=*)
        if [[ $argument == --compare=* ]]; then core_command="${core_command:-compare}"; fi
        seeds="${argument#*=}"
        [[ $seeds =~ ^[1-9][0-9]{0,8}$ ]] || die 2 "$argument: expected a number from 1 to 999999999"
        ;;
      --start-seed=*)
        first="${argument#*=}"
        [[ $first =~ ^[0-9]{1,19}$ ]] || die 2 "$argument: expected a number of at most 19 digits"
        ;;
      --stack=core | --stack=full | --stack=service | --stack=spec | --stack=sessions) stacks=("${argument#*=}") ;;
      --stack=*) die 2 "$argument: expected core, full, service, spec or sessions" ;;
      --planted) mapfile -t planted < <(safety_bugs) ;;
      --planted=?*) IFS=, read -ra planted <<<"${argument#*=}" ;;
      --branches) core_command=branches ;;
      --translator-bugs | --break-proof | --refute | --renamed) core_command="${argument#--}" ;;
      --translator-bugs=?* | --break-proof=?* | --refute=?*)
        IFS='=,' read -ra names <<<"${argument#--}"
        core_command="${names[0]}" names=("${names[@]:1}")
        ;;
      -*) usage >&2 && die 2 "unknown option $argument" ;;
      *)
        [[ -e $argument ]] || die 2 "$argument: no such file or directory"
        files+=("$argument")
        ;;
    esac
  done
  for id in "${planted[@]}"; do
    [[ $id =~ ^[A-Z][0-9]+$ && -f $root/tests/mutants/patches/$id.patch ]] || die 2 "tests/mutants has no bug '$id'"
  done
  [[ -n $seeds || -z $first${stacks[*]} ]] || die 2 '--start-seed and --stack need --seeds=N'
  [[ $(((${#files[@]} > 0) + (${#seeds} > 0) + (${#planted[@]} > 0))) -le 1 ]] ||
    die 2 'give only one of files, --seeds and --planted'
  if [[ ${#stacks[@]} -eq 0 ]]; then stacks=(core full); fi
  case "$core_command" in
    compare | branches)
      [[ -n $seeds && ${stacks[0]} =~ ^(core|full)$ ]] || die 2 'give --compare=N, with the stack core or full'
      ;;
    ?*) [[ -z $seeds${files[*]}${planted[*]} ]] || die 2 "--$core_command takes no other arguments" ;;
  esac

  if [[ $core_command == break-proof ]]; then
    for id in $(safety_bugs | grep -xFf <(bugs_in core/)); do
      grep -q "^$id " "$root/tests/raft/proof/proof_breakers.txt" || die 1 "tests/raft/proof/proof_breakers.txt lacks the bug $id"
    done
  fi

  build_proof
  if [[ -n $core_command ]]; then
    if [[ ! $core_command =~ ^(break-proof|refute|renamed)$ ]]; then build_targets //tests/raft/proof:core_steps; fi
    if [[ -n $seeds ]]; then
      names=("$seeds" "${first:=$SRANDOM}" "${stacks[@]}")
      echo "Again: ./run prove $*$([[ $* == *--start-seed=* ]] || echo " --start-seed=$first")"
    fi
    "$root/tools/prove_core.sh" "$core_command" "${names[@]}"
  elif [[ ${#files[@]} -gt 0 ]]; then
    check_files "${files[@]}"
  elif [[ -n $seeds ]]; then
    check_seeds "$seeds" "${first:-$SRANDOM}" "${stacks[@]}"
  elif [[ ${#planted[@]} -gt 0 ]]; then
    check_planted "${planted[@]}"
  else
    print_theorems
    echo
    "$root/tools/prove_core.sh" theorems
  fi
}

main "$@"
