#!/usr/bin/env bash
# Tests `./run test`, and what other verbs install and build, in an empty workspace with scripts for Bazel and apt.
set -euo pipefail
work="$TEST_TMPDIR/workspace"
mkdir -p "$work"/{tools,tests,third_party,bin,bazel-testlogs/a/b,.cache/lockstep-{etcd,prometheus}}
cp run "$work"
cp -RL tools/{progress.py,test_report.py,run} "$work/tools"
cd "$work"
touch third_party/{,test_}packages.txt
printf '# A comment.\n//a/...\n-//a:slow\n' >tests/quick_tier.txt
echo '<testsuites><testcase/></testsuites>' >bazel-testlogs/a/b/test.xml
ln -s /bin/true bin/dpkg-query
ln -s /bin/true bin/apt-get
ln -s /usr/bin/env bin/sudo
ln -s /bin/true tools/apt_install.sh
cat >bin/bazel <<'END'
#!/usr/bin/env bash
case "$*" in
  'query tests('*) printf '//a:slow\n//tests/x:y\n//tests/x/z:z\n' && exit ;;
  query*) exit ;;
esac
echo "$*" >arguments
case "$*" in
  *--typo*) exit 2 ;;
  *//typo*) echo "ERROR: Skipping '//typo': no such package 'typo'" && exit 1 ;;
  *--interrupted*) exit 8 ;;
  *--hang*) exec sleep 1000 3>running ;;
esac
printf 'the output of a test\n//a:b PASSED\n'
END
chmod +x bin/bazel
export PATH="$work/bin:$PATH" HOME="$work"

expect() { # STATUS PATTERN ARGUMENT...
  local status=0 output
  output="$(./run test "${@:3}" 2>&1)" || status=$?
  [[ $status == "$1" && $output =~ $2 ]] || { echo "FAIL: ${*:3} gives $status: $output" && exit 1; }
}

expect 0 'the output of a test.*1 passed, 0 failed$' --test_output=all
expect 2 'rejected an option or a target' --typo
expect 2 'rejected an option or a target' //typo
expect 130 'interrupted$' --interrupted
expect 0 '1 passed, 0 failed$' --color=yes --test_summary=terse
grep -q -- '--test_summary=terse --color=no --test_summary=short' arguments

expect 0 'Left out: 3 slower test targets.*tests/x \(2\), a \(1\).1 passed, 0 failed$'
grep -q -- '--build_tests_only .* -- //a/... -//a:slow$' arguments
expect 0 'skipped.1 passed, 0 failed$' --all
grep -q -- ' -- //...$' arguments
expect 0 'skipped.1 passed, 0 failed$' --all -//a:slow
grep -q -- ' -- //... -//a:slow$' arguments
expect 0 'skipped.1 passed, 0 failed$' //a:b
grep -q -- ' -- //a:b$' arguments
expect 0 'skipped.1 passed, 0 failed$' --test_output all --nocache_test_results a:b a/...
grep -q -- '--test_output all .* -- //a:b //a/...$' arguments

# The verbs for adapters install and build only the harness. Each stand-in for a program prints its name.
printf '# The first group.\nfew\n# The second group.\nmany\n' >third_party/packages.txt
mkdir -p bazel-bin/cli
for name in lockstep lockstep-harness lockstep-fuzz-full; do
  printf '#!/bin/sh\necho "%s $*"\n' "$name" >"bazel-bin/cli/$name"
  chmod +x "bazel-bin/cli/$name"
done
printf 'lockstep trace 1.1\n\0\22lockstep-adapter 1 mine\0' >adapter.trace
printf 'lockstep trace 1.1\n\0' >own.trace
mkdir adapter_results own_results
printf 'lockstep-result 2 0\n{"plan":{"build":"0","stack":"adapter"}}\n' >adapter_results/0.result
printf 'lockstep-result 1 0\n{"plan":{"build":"0","stack":"full"}}\n' >own_results/0.result

expect_program() { # PACKAGES PROGRAM VERB ARGUMENT...
  local output
  output="$(./run "${@:3}" 2>&1)"
  [[ $output == "Installing from Debian: $1"$'\n'*"$2 ${*:3}" ]] || { echo "FAIL: ${*:3} gives: $output" && exit 1; }
}

expect_program few lockstep-harness conform --adapter=mine
expect_program few lockstep-harness fuzz --adapter mine
expect_program few lockstep-harness merge adapter_results
expect_program 'few many' lockstep merge own_results
for verb in replay shrink view; do
  expect_program few lockstep-harness "$verb" adapter.trace
  expect_program 'few many' lockstep "$verb" own.trace
done
expect_program 'few many' lockstep-fuzz-full fuzz

# The pipe reaches its end only when Bazel has exited.
mkfifo running
./run test --hang &
exec 3<running
kill "$!"
cat <&3
