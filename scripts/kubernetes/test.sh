#!/usr/bin/env bash
# make test-kubernetes: the rows of rows.sh, on a Kubernetes of its own or on one that CONTEXT names.
#
#   CONTEXT, IMAGE   a context of kubectl, and the REPOSITORY:TAG under which it gets helm/Dockerfile
#   PARTS            some parts of rows.sh
#   LAB              a folder that keeps programs and images for the next time
set -euo pipefail
cd "$(dirname "$0")/../.."
here=scripts/kubernetes
read -ra parts <<<"${PARTS:-}"
$here/rows.sh --check "${parts[@]}"

if [ -n "${CONTEXT:-}${IMAGE:-}" ]; then
    exec $here/rows.sh "${parts[@]}"
fi

kept=${LAB:-}
LAB=$(realpath -m "${kept:-$(mktemp -u /var/tmp/fusion-kubernetes-XXXXXX)}")
export LAB
$here/lab.sh check

clean_up() {
    trap '' INT TERM HUP
    $here/lab.sh down
    [ -n "$kept" ] || rm -rf --one-file-system "$LAB"
}
trap clean_up EXIT
trap 'exit 130' INT TERM HUP

for step in install image up; do
    echo "$step in $LAB, after $SECONDS s"
    $here/lab.sh $step
done
$here/lab.sh run env CONTEXT=lab IMAGE=localhost/fusion-datacenter:lab $here/rows.sh "${parts[@]}"
$here/lab.sh usage
