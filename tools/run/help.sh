# This part of ./run prints help, and installs and builds nothing.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

run_help() {
  echo 'usage: ./run VERB [arguments]'
  awk -F' *[|] *' '/^# / { printf "\n%s\n", substr($0, 3); next } NF { printf "  %-17s %s\n", $1, $3 }' <<<"$verbs"
}

# Answers `./run VERB --help` without installing or building anything.
verb_help() {
  local verb="$1" how="$2" program
  case "$how" in
    program | run_fuzz | run_check | run_harness | run_on_files)
      for program in lockstep lockstep-check lockstep-fuzz lockstep-fuzz-nodes lockstep-fuzz-full lockstep-harness; do
        [[ $program == lockstep || $program == "lockstep-$verb"* ||
          $program == lockstep-harness && $how != program && $how != run_check ]] || continue
        if [[ -x $state/$program ]]; then LOCKSTEP_RUN="$0" exec "$state/$program" "$verb" "${@:3}"; fi
      done
      ;;
    run_chaos) if [[ -x $state/chaos ]]; then exec "$state/chaos" --help; fi ;;
    run_serve | run_prove | run_lint) exec "$root/tools/$verb.sh" --help ;;
    run_install | run_package) exec "$root/tools/package/$verb.sh" --help ;;
    run_filestore)
      if [[ $3 != -* && -x $state/filestore ]]; then exec "$state/filestore" "${@:3}"; fi
      exec "$root/examples/filestore/launcher.sh" --help
      ;;
    run_bench)
      program="$(lookup "$benchmarks" "$3" 2)"
      if [[ $program == tests/load/* ]]; then exec "$root/$program" --help; fi
      if [[ -x $state/bench_$3 ]]; then exec "$state/bench_$3" --help; fi
      ;;
    run_demo) exec "$root/examples/standby/demo.py" --help ;;
    run_coverage) exec "$root/tools/coverage.py" --help ;;
    run_zoo) exec "$root/tests/mutants/zoo.sh" --help ;;
    run_kubernetes) exec "$root/tests/server/kubernetes/run.sh" --help ;;
    run_soak) exec "$root/tests/load/soak.sh" --help ;;
    run_platforms) exec "$root/tests/project/platforms/platforms.sh" --help ;;
    run_zookeeper_clients) exec "$root/server/zookeeper/tests/suites.py" --help ;;
  esac
  echo "./run $verb: $(lookup "$verbs" "$verb" 3)"
  case "$how" in
    program | run_fuzz | run_check | run_harness | run_on_files | run_chaos) echo "After the first use of this verb has built the program, --help lists all of its options." ;;
    run_bench) run_bench "" ;;
    run_tests)
      echo '  --all                       runs the complete tier, which takes three times as long the first time'
      echo '  //DIR/... or //DIR:TARGET   runs only these targets; -//DIR/... leaves them out'
      echo '  --test_output=all           prints the output of passing tests too'
      echo '  --nocache_test_results      repeats tests that have passed before; --runs_per_test=N runs each N times'
      ;;
  esac
  echo 'The manual is in docs/; docs/cli.md describes every verb.'
}
