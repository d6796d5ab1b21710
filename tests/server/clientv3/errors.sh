#!/usr/bin/env bash
# Builds the Go client, installs Node's etcd3 into a temporary directory, and runs errors_test.py against LOCKSTEPD.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
GO111MODULE=off GOPATH=/usr/share/gocode go build -o "$work/errors" "$here/errors.go"
npm install --silent --no-audit --no-fund --prefix "$work" etcd3@1.1.2
NODE_PATH="$work/node_modules" "$here/errors_test.py" "${LOCKSTEPD:?must name the daemon}" "$work/errors" "$@"
