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

# Seconds between two lines while the shop is down, and until the demonstration gives up.
PAUSE_S=4
PATIENCE_S=300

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
    fusion down --if-running >/dev/null 2>&1 || true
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
    local status was_down= next_line_s=0 end_s=$((SECONDS + PATIENCE_S))
    while ((SECONDS < end_s)); do
        status=$(fusion status)
        if [ -n "$was_down" ] && grep -q '^services: 1 up' <<<"$status"; then
            return
        fi
        if grep -q '^  down: shop' <<<"$status" && ((SECONDS >= next_line_s)); then
            if [ -z "$was_down" ]; then
                grep -E '^health:|^  down:|^    (now|then):' <<<"$status"
            else
                grep -m 1 '^    now:' <<<"$status" || true
            fi
            was_down=yes
            next_line_s=$((SECONDS + PAUSE_S))
        fi
        sleep 0.5
    done
    echo "The shop has not returned within $PATIENCE_S s." >&2
    return 1
}

step "1. Launch a shop on 8 hosts, each a Ray actor. Its VMs boot at five times the real speed."
show up examples/shop/shop.yaml --speed 5 --detach | grep --line-buffered -E 'fusion up|is up|console'

step "2. Open the console to watch. A web server moves to another host while it runs."
show time speed 2
show vm migrate web-01

step "3. The host of the database dies. What does the shop wait for?"
host_of_db=$(fusion vm show db | awk '$1 == "Host" { print $2 }')
show host crash "$host_of_db"
show_command status
follow_outage

step "4. High availability has restarted the database on another host."
show_command service show shop
fusion service show shop | sed -n '/^State/p; / to .*: shop needs/,$p'
show down 2>&1 | sed -n 1p

step "5. The same failure as a simulated experiment: is the shop back within 10 s?"
rm -f demo-report/report.json
# The verdict "fail" belongs to the story, but an error has the same exit code.
show chaos run examples/shop/database-host-dies.yaml --remedies --report demo-report || true
grep -q '"verdict": "fail"' demo-report/report.json

step "Try next, after 'source .venv/bin/activate':"
cat <<'TEXT'
fusion up                                     # a datacenter of your own to break
fusion chaos survey examples/shop/shop.yaml   # all weak spots of the shop
fusion docs concepts                          # how it works
TEXT
