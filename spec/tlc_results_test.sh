#!/usr/bin/env bash
# Fails if a module or a configuration has changed since the runs of TLC that spec/tlc_results.txt records.
set -euo pipefail
python3 spec/tlc_runs.py --check

# The check must notice a change to a module, also to one that another extends, and to a configuration.
copy="$TEST_TMPDIR/spec"
for file in spec/{raft.tla,Directed.tla,Silence.tla,MCJoint.cfg}; do
  rm -rf "$copy"
  mkdir "$copy"
  cp spec/*.tla spec/*.cfg spec/tlc_* "$copy"
  chmod u+w "$copy"/*
  echo 'CONSTRAINT Changed' >>"$TEST_TMPDIR/$file"
  if python3 "$copy/tlc_runs.py" --check 2>"$TEST_TMPDIR/error" || ! grep -q 'TLC has not checked' "$TEST_TMPDIR/error"; then
    echo "A change to $file is not noticed."
    exit 1
  fi
done
