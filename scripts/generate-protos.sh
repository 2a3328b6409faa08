#!/usr/bin/env bash
# Generates cluster/rpc/v1 from protos/ into the folder given (default: this tree).
# Uses the oldest grpcio-tools in the supported range, since newer code refuses older runtimes.
set -euo pipefail
cd "$(dirname "$0")/.."
out=${1:-.}
env=.venv-codegen
tools="grpcio-tools==1.86.1 mypy-protobuf==5.1.0 protobuf==7.37.1"
if [ "$(cat $env/installed 2>/dev/null)" != "$tools" ]; then
    ./scripts/make-venv.sh $env
    $env/bin/pip install --quiet --disable-pip-version-check $tools
    echo "$tools" >$env/installed
fi
PATH="$PWD/$env/bin:$PATH" $env/bin/python -m grpc_tools.protoc -I protos \
    --python_out="$out" --grpc_python_out="$out" --mypy_out="quiet:$out" --mypy_grpc_out="quiet,only_async:$out" \
    protos/cluster/rpc/v1/*.proto
