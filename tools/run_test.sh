#!/usr/bin/env bash
# Tests `./run test` in an empty workspace, with a script in the place of Bazel.
set -euo pipefail
work="$TEST_TMPDIR/workspace"
mkdir -p "$work"/{tools,tests,third_party,bin,bazel-testlogs/a/b,.cache/lockstep-{etcd,prometheus}}
cp run "$work"
cp tools/{progress,test_report}.py "$work/tools"
cd "$work"
touch third_party/{,test_}packages.txt
printf '# A comment.\n//a/...\n-//a:slow\n' >tests/quick_tier.txt
echo '<testsuites><testcase/></testsuites>' >bazel-testlogs/a/b/test.xml
ln -s /bin/true bin/dpkg-query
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

# The pipe reaches its end only when Bazel has exited.
mkfifo running
./run test --hang &
exec 3<running
kill "$!"
cat <&3
