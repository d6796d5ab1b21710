#!/usr/bin/env bash
# Prints the Bazel options, one in each line, with which clang uses the standard library of the g++ on the PATH.
# Without them, it takes the distribution's, which lacks parts of C++23.
set -euo pipefail
option="--gcc-install-dir=$(dirname "$(readlink -f "$(g++ -print-libgcc-file-name)")")"
printf '%s\n' --{,host_}{copt,linkopt}="$option" "--repo_env=BAZEL_CXXOPTS=-std=c++23:$option"
