#!/usr/bin/env bash
# make demo: a shop loses the host of its database, first on Ray actors and then in an experiment.
# It runs the commands that it shows. Of long outputs, it keeps the lines that belong to the story.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH="$PWD/.venv/bin:$PATH"

# With a home of its own, the demonstration cannot touch a datacenter or a saved state of the user.
FUSION_HOME=$(mktemp -d -t fusion-demo-XXXXXX)
export FUSION_HOME
unset RAY_ADDRESS

# Seconds between two lines while something is awaited, and until the demonstration gives up.
PAUSE_S=3
PATIENCE_S=300

EXPERIMENT=(chaos run examples/shop/database-host-dies.yaml --remedies --report demo-report)
experiment_pid=

bold=
plain=
if [ -t 1 ]; then
    bold=$(tput bold 2>/dev/null || true)
    plain=$(tput sgr0 2>/dev/null || true)
fi

step() { printf '\n%s# %s%s\n' "$bold" "$1" "$plain"; }
show_command() { printf '%s$ fusion %s%s\n' "$bold" "$*" "$plain"; }
show() {
    show_command "$@"
    fusion "$@"
}

clean_up() {
    local code=$?
    trap '' INT TERM HUP
    if [ -n "$experiment_pid" ]; then kill "$experiment_pid" 2>/dev/null || true; fi
    fusion down --if-running >/dev/null 2>&1 || true
    wait
    if [ "$code" = 0 ] || [ "$code" -gt 128 ]; then
        rm -rf "$FUSION_HOME"
    else
        echo "The demonstration has failed. The logs of its datacenter are in $FUSION_HOME." >&2
    fi
}
trap clean_up EXIT
trap 'exit 130' INT TERM HUP

# Prints what the shop waits for, until it is up again. The first time, it adds what is down.
follow_outage() {
    local status was_down= end_s=$((SECONDS + PATIENCE_S))
    while ((SECONDS < end_s)); do
        status=$(fusion status)
        if [ -n "$was_down" ] && grep -q '^services: 1 up' <<<"$status"; then
            return
        fi
        if grep -q '^  down: shop' <<<"$status"; then
            if [ -z "$was_down" ]; then
                grep -E '^health:|^  down:|^    (now|then):' <<<"$status"
            else
                grep -m 1 '^    now:' <<<"$status" || true
            fi
            was_down=yes
            sleep $PAUSE_S
        fi
    done
    echo "The shop has not returned within $PATIENCE_S s." >&2
    return 1
}

# Prints the output of the experiment when it has ended.
await_experiment() {
    local next_line_s=$((SECONDS + 2 * PAUSE_S))
    while kill -0 "$experiment_pid" 2>/dev/null; do
        if ((SECONDS >= next_line_s)); then
            echo "still simulating ..."
            next_line_s=$((SECONDS + 2 * PAUSE_S))
        fi
        sleep 0.2
    done
    experiment_pid=
    cat "$FUSION_HOME/verdict.txt"
    # The verdict "fail" belongs to the story, but an error has the same exit code.
    grep -q '"verdict": "fail"' demo-report/report.json
}

step "1. Launch a shop on 8 hosts, each a Ray actor. Its VMs boot at five times the real speed."
show up examples/shop/shop.yaml --speed 5 --detach | grep --line-buffered -E 'fusion up|is up|console'

step "2. Open the console to watch. A web server moves to another host while it runs."
show_command time speed 2
fusion time speed 2 >/dev/null
show vm migrate web-01

step "3. The host of the database dies. What does the shop wait for?"
host_of_db=$(fusion vm show db | awk '$1 == "Host" { print $2 }')
show host crash "$host_of_db"
# The experiment of the last step runs while the shop is down, so nobody waits for it.
rm -f demo-report/report.json
nice fusion "${EXPERIMENT[@]}" >"$FUSION_HOME/verdict.txt" 2>&1 &
experiment_pid=$!
show_command status
follow_outage

step "4. High availability has restarted the database on another host."
show_command service show shop
fusion service show shop | sed -n '/^State/p; / to .*: shop needs/,$p'
show_command down
fusion down 2>/dev/null

step "5. The same failure was simulated meanwhile, as an experiment. Is the shop back within 10 s?"
show_command "${EXPERIMENT[@]}"
await_experiment

step "Try next, after 'source .venv/bin/activate':"
cat <<'TEXT'
fusion up                                     # a datacenter of your own to break
fusion chaos survey examples/shop/shop.yaml   # all weak spots of the shop
fusion docs concepts                          # how it works
TEXT
