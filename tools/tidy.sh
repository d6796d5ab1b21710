#!/usr/bin/env bash
# Runs clang-tidy on one source, unless the source and its includes are unchanged since it last passed.
#
#   tools/tidy.sh --precompile      writes the precompiled headers, which the second form needs
#   tools/tidy.sh HEADERS SOURCE
#
# HEADERS is a pattern for the headers whose findings are reported. When a source passes, the script leaves an empty
# marker file for that version of it in Bazel's disk cache; the markers may be deleted. This script repeats Bazel's
# compiler flags, and needs the generated headers from a build of the tests.
set -euo pipefail
flags=(-std=c++23 -include cstdint -Wno-cpp -I. -Iinclude -Ibazel-bin)
for installed in bazel-bin/packaged/*/include; do flags+=(-idirafter "$installed"); done
# Clang must read the standard library of the compiler that builds the project.
library="--gcc-install-dir=$(dirname "$(g++ -print-libgcc-file-name)")"
notes="$HOME/.cache/lockstep-bazel/tidy"

if [[ $1 == --precompile ]]; then
  for name in common common_test; do
    clang-22 -xc++-header "${flags[@]}" "$library" -fpch-instantiate-templates "tools/cc/$name.h" -o ".build/tidy/$name.pch"
  done
  exit
fi

headers="$1" source="$2" common=common
if [[ $source == *_test.cc ]]; then common=common_test; fi
state="$({
  clang-tidy-22 --version
  cat .clang-tidy "${BASH_SOURCE[0]}" tools/cc/common*.h
  # Hash the names and contents of all files that the source includes.
  g++ -xc++ "${flags[@]}" -M "$source" | tr ' ' '\n' | grep '[a-z0-9]$' | sort -u | xargs sha256sum
} | sha256sum | cut -d' ' -f1)"
[[ -e $notes/$state ]] && exit 0
clang-tidy-22 --quiet --warnings-as-errors='*' "--header-filter=$headers" "$source" -- -xc++ "${flags[@]}" "$library" \
  -include-pch ".build/tidy/$common.pch" 2> >(grep -vE '^[0-9]+ warnings? (generated|treated)' >&2)
mkdir -p "$notes"
touch "$notes/$state"
