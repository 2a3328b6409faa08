#!/usr/bin/env bash
# Checks the types that comments give the modules of the console's page. Browsers load the modules as
# they are, so TypeScript is needed here only. Without Node.js, this check is left out.
set -euo pipefail
cd "$(dirname "$0")/.."
version=7.1.2
compiler=.venv/typescript/node_modules/typescript/bin/tsc
if ! command -v node >/dev/null || ! command -v npm >/dev/null; then
    echo "types of the console's page: not checked, since Node.js is not installed"
    exit 0
fi
if ! node "$compiler" --version 2>/dev/null | grep -qx "Version $version"; then
    if ! npm install --prefix .venv/typescript --no-audit --no-fund --loglevel=error "typescript@$version" >/dev/null; then
        echo "types of the console's page: not checked, since npm does not get TypeScript"
        exit 0
    fi
fi
find cluster/tools/console/page -name '*.js' -print0 | xargs -0 node "$compiler" --noEmit --allowJs --checkJs --strict \
    --target es2024 --lib es2024,dom,dom.iterable --module esnext --moduleResolution bundler
echo "types of the console's page: correct"
