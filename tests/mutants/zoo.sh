#!/usr/bin/env bash
# Every mutant against every layer: builds them, hunts with as many at once as there are cores, prints the matrix and
# writes it to MATRIX.md. Usage: zoo.sh [ID...]; with ids, only their rows are replaced. `./run zoo` calls it.
# Exit status: 0 if each bug is caught as its patch says, 1 if not, 2 if one cannot be built or read.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.."
folder=tests/mutants
page=$folder/MATRIX.md
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
export folder rows="$work/rows"
touch "$rows"

if [[ ${1:-} == -* ]]; then
  echo 'usage: ./run zoo [ID...]     injects each bug in tests/mutants/patches, or the named ones, and reports which checks catch it'
  [[ $1 == -h || $1 == --help ]] && exit 0 || exit 2
fi
if (($#)); then ids=("$@"); else mapfile -t ids < <(basename -s .patch $folder/patches/*.patch | sort -V); fi
for id in "${ids[@]}"; do
  [[ -f $folder/patches/$id.patch ]] || { echo "zoo: no patch $folder/patches/$id.patch" >&2 && exit 2; }
done

# One line that changes on a terminal, else a line now and then.
show() { if [[ -t 2 ]]; then printf '\r\033[K%.*s' "$((${COLUMNS:-80} - 1))" "$1" >&2; else echo "$1" >&2; fi; }
end_line() { if [[ -t 2 ]]; then echo >&2; fi; }
export -f show

# ---- Build -------------------------------------------------------------------------------------------------

targets=("${ids[@]/#///$folder:}")
targets=("${targets[@]/%/_hunt}")
echo "Building ${#ids[@]} mutants" >&2
SECONDS=0
status=0
bazel build --color=no --curses=no --show_progress_rate_limit=10 "${targets[@]}" </dev/null 2>&1 | tee "$work/build" |
  while IFS= read -r line; do if [[ $line == '['* ]]; then show "  $line"; fi; done || status=$?
end_line
if ((status != 0)); then
  grep -aE '^ERROR|error:|hunk FAILED' "$work/build" >&2 || cat "$work/build" >&2
  echo 'zoo: a mutant does not build; where its patch no longer applies, plant the bug anew' >&2
  exit 2
fi
built=$SECONDS

# ---- Hunt --------------------------------------------------------------------------------------------------

hunt() {
  local row status=0
  row="$(nice -n 5 "bazel-bin/$folder/$1_hunt" --matrix "$folder/patches/$1.patch")" || status=$?
  if ((status > 1)); then return 255; fi # xargs stops at it.
  printf '%s\n' "$row" >>"$rows"
  show "  $(wc -l <"$rows") of $2: $(awk -F'\t' '{
    for (i = 4; i <= NF; i += 4) if ($i != "" && $i != "n/a") by = by ", " $i
    print $1 (by == "" ? ": NOT CAUGHT: " $2 : ": " substr(by, 3)) ($3 == "no" ? "; NOT AS ITS PATCH SAYS" : "")
  }' <<<"$row")"
}
export -f hunt
printf '%s\n' "${ids[@]}" | xargs -P "$(nproc)" -I{} bash -c 'hunt "$@"' _ {} "${#ids[@]}" || exit 2
end_line

# ---- Report ------------------------------------------------------------------------------------------------

# A cell: the property, after how many seeds or states, in what time; a dash if nothing was found.
heading() {
  echo '| id | plants | invariant | simulation | refinement | history | liveness | full stack | service | member | multi | explorer |'
  echo '|---|---|---|---|---|---|---|---|---|---|---|---|'
}
table() {
  sort -V "$rows" | awk -F'\t' '
    function count(n) { return n < 10000 ? n : n < 1e6 ? int(n / 1000) " k" : sprintf("%.1f M", n / 1e6) }
    {
      none = 1
      cells = ""
      for (i = 4; i <= NF; i += 4) {
        if ($i == "n/a") { cells = cells "  |"; continue }
        if ($i == "") { cells = cells " – |"; continue }
        none = 0
        cells = cells sprintf(" %s %s, %s s |", $i, count($(i + 1)), $(i + 2) < 10 ? sprintf("%.1f", $(i + 2)) : int($(i + 2)))
      }
      print "| " (none ? "🔴 **" $1 "**" : $3 == "no" ? "**" $1 "**" : $1) " | " $2 " |" cells
    }'
}
# Prints the new rows, and the page's rows of the other bugs that still exist.
merged() {
  { table && grep '^| ' $page; } | sed -E 's/^\| [^A-Za-z]*([A-Za-z0-9]+)/\1\t&/' | sort -s -u -V -k1,1 |
    while IFS=$'\t' read -r id row; do if [[ -f $folder/patches/$id.patch ]]; then echo "$row"; fi; done
}

merged >"$work/table"
mapfile -t lost < <(sed -nE 's/^\| 🔴 \*\*([A-Z0-9]+).*/\1/p' "$work/table")
mapfile -t unlike < <(awk -F'\t' '$3 == "no" { print $1 }' "$rows" | sort -V)
total="$(wc -l <"$work/table")"
{
  printf '# Planted bugs and the checks that catch them\n\n'
  printf 'This file is written by zoo.sh, and [explained in the README](README.md#the-matrix).\n\n'
  printf '**%d of %d planted bugs caught.** Found by each alone:' $((total - ${#lost[@]})) "$total"
  { heading && cat "$work/table"; } | awk -F' ?[|] ?' '
    NR == 1 { for (i = 1; i <= 10; i++) name[i] = $(NF - i) }
    NR > 2 { for (i = 1; i <= 10; i++) n[i] += $(NF - i) ~ / s$/ }
    END { for (i = 10; i >= 1; i--) printf " %s %d%s", name[i], n[i], (i > 1 ? "," : ".\n\n") }'
  heading && cat "$work/table"
  if ((${#lost[@]})); then printf '\n**Caught by nothing:**\n\n'; fi
  for id in "${lost[@]}"; do
    reason="$(sed -n 's/^missed: //p' "$folder/patches/$id.patch")"
    echo "- 🔴 **$id**: $(sed -n 's/^plants: //p' "$folder/patches/$id.patch"). ${reason:-not found within these budgets}"
  done
} >$page
heading && table
echo "$(table | grep -vc '^| 🔴') of ${#ids[@]} planted bugs caught in $SECONDS s, $built s of them to build; $page written"
if ((${#unlike[@]})); then
  echo "not as their patches say: ${unlike[*]} (./run test //$folder:ID_test tells how)"
  exit 1
fi
