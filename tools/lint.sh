#!/usr/bin/env bash
# ./run lint: checks the format and style of the files that were added after the first release.
#
#   ./run lint [FILE...]
#
# It runs clang-format and clang-tidy on C++, shellcheck on scripts, and flake8 and mypy on Python (mypy skips tests).
# Prints each finding with its location. Exits with 1 if there is one.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/.."

released=88e9bd0

# Prints the current paths of the files that the first release had. It follows renames commit by commit, so a file that
# was moved stays exempt however much it has changed since.
released_files() {
  {
    git ls-tree -r --name-only "$released" | sed 's/^/O\t/'
    git log --reverse --topo-order --format= --name-status -M --diff-filter=R "$released..HEAD"
    git diff --name-status -M --diff-filter=R HEAD
  } | awk -F'\t' '$1 == "O" { old[$2] } $1 ~ /^R/ && $2 in old { old[$3] } END { for (path in old) print path }'
}

if [[ ${1:-} == -* ]]; then
  sed -n '2,7s/^# \?//p' tools/lint.sh
  [[ $1 == --help ]] && exit 0 || exit 2
fi
if [[ $# -gt 0 ]]; then
  files=("$@")
else
  git cat-file -e "$released^{commit}" 2>/dev/null || {
    echo "lint: commit $released is not here, so new files cannot be told from old ones: fetch the whole history, or name files" >&2
    exit 2
  }
  mapfile -t files < <(git ls-files --cached --others --exclude-standard | grep -vxFf <(released_files))
fi

cpp=() scripts=() python=() typed=()
for file in "${files[@]}"; do
  [[ -f $file ]] || continue
  case "$file" in
    *.cc | *.h) cpp+=("$file") ;;
    *.py)
      python+=("$file")
      [[ /$file == */tests/* || $file == *_test.py ]] || typed+=("$file")
      ;;
    *.sh) scripts+=("$file") ;;
    *.*) ;;
    *) if head -c 64 "$file" | head -n 1 | grep -qaE '^#!.*\b(ba)?sh\b'; then scripts+=("$file"); fi ;;
  esac
done

status=0
# Runs a tool on the given files, if there are any. The tool prints its own findings.
check() {
  local count="$1" name="$2"
  shift 2
  [[ $count -eq 0 ]] && return
  if "$@"; then
    echo "lint: $name: $count files, nothing found"
  else
    echo "lint: $name: see above"
    status=1
  fi
}

# Runs clang-tidy on the given sources, and on those of their headers that were added after the first release.
# shellcheck disable=SC2317  # `check` calls this function by its name.
tidy() {
  local headers
  headers="$(printf '%s\n' "${cpp[@]}" | grep '\.h$' | sed 's/[.]/[.]/g' | paste -sd '|')" || true
  python3 -B tools/tidy.py "(^|/)(${headers:-none})\$" "$@"
}

mapfile -t sources < <(printf '%s\n' "${cpp[@]}" | grep '\.cc$')
check "${#cpp[@]}" clang-format clang-format --dry-run -Werror "${cpp[@]}"
check "${#sources[@]}" clang-tidy tidy "${sources[@]}"
check "${#scripts[@]}" shellcheck shellcheck "${scripts[@]}"
check "${#python[@]}" flake8 flake8 --max-line-length=120 "${python[@]}"
check "${#typed[@]}" mypy env MYPYPATH=tools:examples/starter mypy --strict --explicit-package-bases "${typed[@]}"
exit "$status"
