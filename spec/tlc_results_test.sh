#!/usr/bin/env bash
# Fails if a TLA+ module has changed since the run of TLC that spec/tlc_results.txt records.
set -euo pipefail
cd spec

status=0
for module in *.tla; do
  hash="$(sha256sum "$module" | cut -d ' ' -f 1)"
  if ! grep -qE "^$hash +$module +[^ ]" tlc_results.txt; then
    echo "spec/$module has no result of TLC. Run ./run tlc, and record the result with $hash in spec/tlc_results.txt."
    status=1
  fi
done
exit "$status"
