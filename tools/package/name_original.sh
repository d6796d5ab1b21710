#!/usr/bin/env bash
# Copies the object that defines a function out of a static archive, and gives that function a second name. A program
# that replaces the function can then call the original. The output is an empty archive if there is no such function.
#
#   name_original.sh ARCHIVE SYMBOL SECOND_NAME OUTPUT
set -euo pipefail
archive="$1" symbol="$2" name="$3" output="$4"
[[ -f $archive ]] || { echo "name_original: there is no archive $archive" >&2 && exit 1; }
member="$(nm -A --quiet --defined-only "$archive" | awk -v symbol="$symbol" '$3 == symbol && $2 == "T" {
  n = split($1, parts, ":"); print parts[n - 1] }')"
if [[ -z $member ]]; then
  echo '!<arch>' >"$output"
  exit 0
fi
ar p "$archive" "$member" >"$output"
place="$(objdump -t "$output" | awk -v symbol="$symbol" '$NF == symbol && $3 == "F" { print $4 ":0x" $1 }')"
# The replacement is weak and comes first, so it wins only against another weak definition.
objcopy --weaken-symbol="$symbol" --add-symbol "$name=$place,global,function" "$output"
