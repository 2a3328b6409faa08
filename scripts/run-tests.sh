#!/usr/bin/env bash
# Runs one suite of tests, and lists at the end those that were skipped, repeated or failed.
#
#     scripts/run-tests.sh short|long|nightly|all [model|live]
#
# "live" are the tests that launch a datacenter or a browser, "model" all others. Without a part,
# both run: side by side in the short suite, whose few live tests mostly wait, and else one after the
# other, since launches would leave the others a tenth of a core. The other suites then repeat
# their live tests of commands, console, REST, virsh and Prometheus with a simulated launch.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

suite=${1:-} part=${2:-both}
if ! [[ $suite/$part =~ ^(short|long|nightly|all)/(model|live|both)$ ]]; then
    echo "usage: $0 short|long|nightly|all [model|live]" >&2
    exit 2
fi

results=test-results/$suite-$part
rm -rf "$results" && mkdir -p "$results"
touch "$results/skipped.txt" "$results/repeated.txt"

export PYTHONUNBUFFERED=1
pytest=(.venv/bin/python -m pytest --skipped-to "$results/skipped.txt")
selection=(--failed-to "$results/repeated.txt")
[ "$suite" = all ] || selection+=(--suite "$suite")

# A suite may have no test of some kind; pytest then exits with 5.
run() {
    "$@"
    local code=$?
    [ $code = 5 ] || return $code
}

# A busy machine can delay processes and servers beyond any limit, so a test that fails runs once
# more, alone. $1 names the part.
run_part() {
    local tests=("${pytest[@]}" -o "cache_dir=$results/cache-$1" "${@:2}")
    run "${tests[@]}" "${selection[@]}"
    local code=$?
    if [ $code = 1 ]; then
        echo "The tests that failed run once more."
        "${tests[@]}" --last-failed --last-failed-no-failures none --numprocesses 0 \
            --failed-to "$results/failed.txt"
        code=$?
    fi
    [ $code = 0 ] || echo "part $1: pytest exited with $code" >>"$results/failed.txt"
    return $code
}

run_live() { run_part "$1" tests/live tests/browser -v "${@:2}" 2>&1 | labelled "$1"; }

# awk and sed would hold the lines back on some systems.
labelled() { while IFS= read -r line || [ -n "$line" ]; do printf '%s: %s\n' "$1" "$line"; done; }

model() {
    local pytest=(nice "${pytest[@]}")
    run_part model tests -m "not live" -n auto --dist worksteal --durations 10 2>&1 | labelled model
}

live() {
    # Launched datacenters mostly wait for the wall clock.
    local workers=(-n $(($(getconf _NPROCESSORS_ONLN) + 1)) --dist loadfile)
    [ "$suite" != short ] || workers=()
    run_live live -m "live and not timed" "${workers[@]}"
}

list() {
    [ -s "$results/$1" ] || return 0
    printf '\n%s (%s):\n' "$2" "$results/$1"
    sort -u "$results/$1" | sed 's/^/  /'
}

trap 'exit 130' INT
failed=0
if [ "$suite/$part" = short/both ]; then
    # The left side of a pipe, unlike a job in the background, ends with Ctrl-C.
    { live >&3 | model; } 3>&1 || failed=1
else
    [ "$part" = live ] || model || failed=1
    [ "$part" = model ] || live || failed=1
fi
if [ "$part" != model ] && [ "$suite" != short ]; then
    # These mostly wait for the wall clock, and each is one process.
    run_live simulated --launch-world simulated -m "not timed" -n 4 --dist loadfile || failed=1
fi
if [ "$part" != model ]; then
    run_live timed -m timed -q || failed=1
fi

list skipped.txt "Skipped tests"
list repeated.txt "Tests that failed, and ran once more"
list failed.txt "Tests that failed again"
if [ $failed = 0 ]; then
    printf '\nThe %s tests have passed in %d s.\n' "$suite" $SECONDS
else
    printf '\nTests have failed; see above.\n'
fi
exit $failed
