#!/usr/bin/env bash
# make test-windows: installs a wheel under Wine, and runs the README's commands there.
# The arguments, if any, are those of pytest.
set -euo pipefail
cd "$(dirname "$0")/../.."
wine=scripts/wine/wine.sh
digests=$(mktemp -t fusion-digests-XXXXXX)
trap '$wine end; rm -f "$digests"' EXIT

.venv/bin/python -m tests.support.systems.digests >"$digests" &
$wine install
wait $!

[ $# -gt 0 ] || set -- tests/cluster/system tests/systems/test_files.py tests/systems/test_readme.py
FUSION_TEST_DIGESTS=Z:$digests $wine pytest -p no:cacheprovider "$@" </dev/null
