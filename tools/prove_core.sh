#!/usr/bin/env bash
# The part of ./run prove that concerns the source of the core: translates core/ to Coq, checks the theorems about the
# translation, and tests the translator. tools/prove.sh calls it after it has compiled the proof of the protocol,
# and sets LOCKSTEP_PROOF_CACHE.
#
#     prove_core.sh theorems
#     prove_core.sh compare COUNT FIRST_SEED STACK...
#     prove_core.sh branches COUNT FIRST_SEED STACK...
#     prove_core.sh translator-bugs [NAME...]
#     prove_core.sh break-proof [ID...]
#     prove_core.sh refute [ID...]
#     prove_core.sh renamed
set -euo pipefail

root="$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.." && pwd)"
build="${LOCKSTEP_BUILD_DIRECTORY:-$root/.build}"
work="$build/core-proof"
steps="$root/bazel-bin/tests/raft/proof/core_steps"
# One simulated step in this many is also mutated.
mutate=40
# A bug in the translator must show within this many seeds.
bug_seeds=40
export PYTHONDONTWRITEBYTECODE=1

die() {
  echo "prove: $2" >&2
  exit "$1"
}

# Coq is faster if it collects its garbage less often.
coq() { OCAMLRUNPARAM=s=32M,o=400 coqc -q -noglob -R "$build/proof" Lockstep -R . Lockstep "$@"; }

# Copies what a translation and its proof depend on to the directory $1, where a caller may plant a bug.
copy_sources() {
  rm -rf "$1"
  mkdir -p "$1"
  (cd "$root" && cp -r --parents core/*.{h,cc} tools/coq tools/core_to_coq.py spec/proof/core "$1")
}

# Translates the sources that were copied to the current directory. Arguments are passed on to the translator.
translate() {
  find spec/proof/core -type f \( -name '*.v' -o -name '*.ml' \) -exec cp {} . \;
  tools/core_to_coq.py . . --tree=tree.json "$@" || die 1 'the translator cannot translate core/'
}

# Prepares the directory $1 for the current sources and enters it. It is reused if they have not changed.
enter() {
  local stamp
  stamp="$(cd "$root" && cat "$build/proof/stamp" &&
    find core tools/{coq,core_to_coq.py} spec/proof/core -type f ! -name '*.md' | sort | xargs sha256sum)"
  if [[ ! -f $1/stamp || $(<"$1/stamp") != "$stamp" ]]; then
    copy_sources "$1"
    (cd "$1" && translate "${@:2}")
    echo "$stamp" >"$1/stamp"
  fi
  cd "$1"
}

# Prints the Coq files of the current directory that the files $@ need, and these, in the order of their dependencies.
in_order() { coqdep -R . Lockstep -sort "$@" 2>/dev/null | tr ' ' '\n' | sed 's|^\./||' | grep '\.v$'; }

# Compiles the files $@ and what they need. Prints the name of the first file that Coq rejects, if there is one.
compile() {
  local file
  for file in $(in_order "$@"); do
    [[ -f ${file}o ]] || coq "$file" >&2 || { echo "$file" && return 1; }
  done
}

theorem_names() { sed -En 's/^(Theorem|Example) ([a-z_]*).*/\2/p' "${statements[@]}"; }

check_theorems() {
  local rejected hash checked
  local -a statements=(CoreTheorems.v Example.v)
  enter "$work"
  if grep -rnE '\b(Admitted|admit|give_up|Axioms?|Parameters?|Conjectures?|Abort)\b' --include='*.v' Core.v spec >&2; then
    die 1 'the proof must not assume or skip anything; see the lines of spec/proof/core above'
  fi
  # The hash covers the translation without its line numbers, so a new comment or test in core/ needs no new proof.
  hash="$(in_order "${statements[@]}" | xargs cat "$build/proof/stamp" "$root/tools/prove_core.sh" |
    grep -vxE '\(\* core/[a-z_.]+:[0-9]+ \*\)' | sha256sum)"
  checked="$LOCKSTEP_PROOF_CACHE/${hash%% *}"
  if [[ -f $checked ]]; then
    echo "Coq has checked the proof about this translation before ($checked)" >&2
  else
    echo 'Checking the proof about the source of the core' >&2
    rejected="$(compile "${statements[@]}")" ||
      die 1 "Coq rejects $rejected; docs/contributing.md says how to mend the proof"
    {
      echo "From Lockstep Require Import ${statements[*]%.v}."
      echo "Definition all_theorems := (tt, $(theorem_names | sed 's/^/@/' | paste -sd ,))."
      echo 'Print Assumptions all_theorems.'
    } >CoreAudit.v
    coq CoreAudit.v >assumptions
    [[ $(<assumptions) == 'Closed under the global context' ]] || die 1 "a theorem has assumptions: $(<assumptions)"
    install -D /dev/null "$checked"
  fi
  sed -En '/^(Theorem|Example) /{:more; /\.$/!{N; b more}; p}' "${statements[@]}"
  echo
  echo "$(theorem_names | wc -l) theorems proved about the translation of core/, without axioms."
}

build_tester() {
  [[ ! -x tester ]] || return 0
  compile ExtractCore.v >/dev/null &&
    ocamlfind ocamlopt -package zarith -w -a -inline 50 -c probes.ml words.ml core.mli core.ml decoders.ml >&2 &&
    ocamlfind ocamlopt -package zarith,unix -linkpkg -w +a-4-9-40-41-42-44-45-70 -warn-error +a -o tester \
      probes.cmx words.cmx core.cmx decoders.cmx compare.ml accept.ml tester.ml >&2
}

# The tester needs a large call stack, because its list functions recurse once for each element.
tester() { (ulimit -s "$(ulimit -Hs)" && exec ./tester "$1" "$steps" "${@:2}"); }

# Compares the scenario files and the directed calls with the tester's option $1. Then compares $4 seeds from seed $5
# with the option $2, and mutates one step in $3. The remaining arguments are the stacks.
compare() {
  local stack status=0
  build_tester || die 2 'the tester cannot be built'
  tester "$1" scenarios "$root"/traces/scenarios/*.scenario || status=1
  tester "$1" directed || status=1
  for stack in "${@:6}"; do tester "$2" "$stack" "$5" "$4" "$3" || status=1; done
  return "$status"
}

# Requires that unmutated calls take every branch but those of tests/raft/proof/unreachable.txt.
check_branches() {
  local status=0
  enter "$work-probes" --probes
  compare --probes --probes 0 "$@" >compared || status=$?
  grep -v '^taken ' compared
  [[ $status -eq 0 ]] || return "$status"
  awk 'FILENAME == "compared" { if ($1 == "taken") taken[$2]; next }
       !($1 in taken) { sub(/@.*/, "", $4); print $2, $3, $4, $5 }' compared probes.txt >missed
  echo "$(($(wc -l <probes.txt) - $(wc -l <missed))) of $(wc -l <probes.txt) branches were taken"
  awk 'FILENAME == "missed" { ++missed[$1]; listed[$1] += 0; names[$1] = names[$1] "\n  " $2 " " $3 " " $4; next }
       !/^#/ { listed[$1] += $2 }
       END {
         for (name in listed) {
           if (missed[name] == listed[name]) continue
           printf "%s: %d branches were not taken, and %d are listed%s\n", name, missed[name], listed[name], names[name]
           status = 1
         }
         exit status
       }' missed "$root/tests/raft/proof/unreachable.txt" ||
    die 1 'take these branches in tests/raft/proof/directed_calls.cc, or correct tests/raft/proof/unreachable.txt'
  echo 'tests/raft/proof/unreachable.txt says why no call can take the others.'
}

check_translator_bugs() {
  local name file edit verdict found=0 tried=0
  enter "$work"
  while read -r name file edit; do
    [[ $name != '#' && ($# -eq 0 || " $* " == *" $name "*) ]] || continue
    copy_sources "$build/core-bug"
    cd "$build/core-bug"
    cp "$work/tree.json" .
    sed -Ei "$edit" "$file"
    ! cmp -s "$file" "$root/$file" || die 2 "the bug $name no longer applies to $file"
    translate
    build_tester || die 2 "the tester cannot be built with the bug $name"
    verdict="$(tester --equal core 1 "$bug_seeds" "$mutate" </dev/null | grep '^DIFFERENT')" || true
    if [[ -n $verdict ]]; then found=$((found + 1)); fi
    tried=$((tried + 1))
    printf '%-20s %s\n' "$name" "${verdict:-MISSED}"
  done <"$root/tests/raft/proof/translator_bugs.txt"
  echo "$found of $tried bugs in the translator found"
  [[ $tried -gt 0 && $found -eq $tried ]]
}

# Enters a directory with the translation of a core that has the planted bug $1.
plant() {
  copy_sources "$build/core-bug"
  cd "$build/core-bug"
  patch -sp1 <"$root/tests/mutants/patches/$1.patch" || die 2 "the bug $1 does not apply"
  translate
}

check_refutations() {
  local id run verdict tried=0 refuted=0
  while read -r id run; do
    [[ $id != '#' && ($# -eq 0 || " $* " == *" $id "*) ]] || continue
    plant "$id"
    echo "From Lockstep Require Import Hazards. Goal violates $run = Some true. now vm_compute. Qed." >Refutation.v
    verdict='DOES NOT falsify'
    if compile Refutation.v >/dev/null; then verdict=falsifies refuted=$((refuted + 1)); fi
    tried=$((tried + 1))
    printf '%-4s %s a theorem in the run %s\n' "$id" "$verdict" "$run"
  done <"$root/tests/raft/proof/refutations.txt"
  echo "$refuted of $tried planted bugs falsify a theorem"
  [[ $tried -gt 0 && $refuted -eq $tried ]]
}

# Checks only the proofs of the lemmas in the comma-separated list $1, and prints the lemma in which Coq stops, if any.
broken_lemma() {
  local line
  # The translation stays a file of its own, because Coq would otherwise choose other names for the proofs' variables.
  compile Core.v >/dev/null || die 2 'Coq rejects the translation'
  # shellcheck disable=SC2046  # The file names have no spaces.
  "$root/tools/proof_excerpt.py" "$1" $(in_order CoreTheorems.v | grep -vxE '(Library|Core).v') >Excerpt.v || exit 2
  coq Excerpt.v >errors 2>&1 && return
  line="$(sed -En 's/^File .*, line ([0-9]+),.*/\1/p' errors | tail -n 1)"
  head -n "$line" Excerpt.v | sed -En 's/^(#.*Instance|Lemma) (\w+).*/\2/p' | tail -n 1 | grep . ||
    die 2 "Coq stops before the first lemma: $(<errors)"
}

# Plants each bug of tests/raft/proof/proof_breakers.txt, and checks the lemmas that the list names for it.
# The same check must first succeed without a bug.
check_planted() {
  local list id lemmas reason broken breaking=0 unexpected=0
  list="$(awk -v ids=" $* " '!/^#/ && (ids == "  " || index(ids, " " $1 " "))' "$root/tests/raft/proof/proof_breakers.txt")"
  [[ $# -eq 0 || $(grep -c . <<<"$list") -eq $# ]] || die 2 "tests/raft/proof/proof_breakers.txt lacks one of $*"
  enter "$work"
  while read -r lemmas; do
    broken="$(broken_lemma "$lemmas")"
    [[ -z $broken ]] || die 2 "$broken fails without any bug; run ./run prove"
  done < <(awk '!seen[$2]++ { print $2 }' <<<"$list")
  while read -r id lemmas reason; do
    plant "$id"
    broken="$(broken_lemma "$lemmas")"
    if [[ -z $reason && $broken == "$lemmas" ]]; then
      breaking=$((breaking + 1))
      printf '%-4s breaks %s\n' "$id" "$broken"
    elif [[ $reason == holds:* && -z $broken ]]; then
      printf '%-4s breaks nothing in %s:%s\n' "$id" "$lemmas" "${reason#holds:}"
    else
      unexpected=$((unexpected + 1))
      printf '%-4s UNEXPECTED: breaks %s; the list says: %s\n' "$id" "${broken:-nothing}" "$lemmas $reason"
    fi
  done <<<"$list"
  echo "$breaking of $(wc -l <<<"$list") planted bugs break the proof, $unexpected unexpected results"
  [[ $unexpected -eq 0 ]]
}

# Checks the proof about a core whose local variables and parameters all have other names.
check_renamed() {
  local rejected
  enter "$work"
  copy_sources "$build/core-bug"
  cd "$build/core-bug"
  cp "$work/tree.json" .
  sed -i '/self.variables.append/s/fresh(wish)/fresh(wish + "_renamed")/' tools/coq/frame.py
  translate
  grep -q '^Definition Step (state_renamed ' Core.v || die 2 'the translator has renamed nothing'
  rejected="$(compile CoreTheorems.v)" || die 1 "$rejected depends on the name of a local variable"
  echo 'The proof does not depend on the names of local variables.'
}

case "$1" in
  theorems) check_theorems ;;
  compare) enter "$work" && compare --equal --host "$mutate" "${@:2}" ;;
  branches) check_branches "${@:2}" ;;
  translator-bugs) check_translator_bugs "${@:2}" ;;
  break-proof) check_planted "${@:2}" ;;
  refute) check_refutations "${@:2}" ;;
  renamed) check_renamed ;;
  *) die 2 "unknown command $1" ;;
esac
