#!/bin/sh
# Makes a virtual environment in the folder given, unless one is there already.
# Its Python is $PYTHON, or else the newest supported one on PATH that works: newer ones are faster.
set -euf
folder=$1
oldest=11 newest=14
needed="Python 3.$oldest to 3.$newest is needed"

version_of() { "$@" -c 'import sys; print("%d.%d" % sys.version_info[:2])' </dev/null; }

is_supported() {
    case $1 in 3.[0-9] | 3.[0-9][0-9]) ;; *) return 1 ;; esac
    [ "${1#3.}" -ge $oldest ] && [ "${1#3.}" -le $newest ]
}

# Ray has no packages for other implementations or for free-threaded builds. Debian has ensurepip
# in a package of its own, and a Python that was built from source may lack the other modules.
is_suitable() {
    "$1" -c '
import sys, sysconfig
import ctypes, ensurepip, sqlite3, ssl, venv
sys.exit(
    sys.implementation.name != "cpython"
    or sys.version_info[3] != "final"
    or bool(sysconfig.get_config_var("Py_GIL_DISABLED"))
)' </dev/null >/dev/null 2>&1
}

# Prints "MINOR PATH" for each supported Python that runs; a shim of pyenv may exist and fail.
candidates() {
    names=python3:python minor=$newest
    while [ $minor -ge $oldest ]; do names="$names:python3.$minor" minor=$((minor - 1)); done
    IFS=:
    for place in $PATH; do
        case $place in /*) ;; *) continue ;; esac
        for name in $names; do
            if [ -x "$place/$name" ] && version=$(version_of "$place/$name" 2>/dev/null); then
                if is_supported "$version"; then echo "${version#3.} $place/$name"; fi
            fi
        done
    done
}

fail() {
    echo "$1" >&2
    exit 1
}

# An environment of another tool may come without pip.
if [ -x "$folder/bin/pip" ] || "$folder/bin/python" -m ensurepip --default-pip >/dev/null 2>&1; then
    if [ -n "${PYTHON:-}" ]; then
        kept=$(version_of "$folder/bin/python" || true)
        if [ "$kept" != "$(version_of $PYTHON 2>/dev/null || true)" ]; then
            echo "$folder keeps its Python $kept; to use $PYTHON, run 'make clean' first" >&2
        fi
    fi
    exit 0
fi

if [ -n "${PYTHON:-}" ]; then
    version=$(version_of $PYTHON) || fail "PYTHON=$PYTHON does not run; $needed"
    is_supported "$version" || fail "PYTHON=$PYTHON is $version; $needed"
    exec $PYTHON -m venv --clear "$folder"
fi

unsuitable=
while read -r minor python; do
    [ -n "$python" ] || continue
    if is_suitable "$python" && "$python" -m venv --clear "$folder" </dev/null; then
        echo "$folder has Python 3.$minor ($python)"
        exit 0
    fi
    unsuitable="$unsuitable $python"
done <<END
$(candidates | sort -s -k 1,1nr)
END

if [ -n "$unsuitable" ]; then
    echo "Not usable (a pre-release, free-threaded, or without venv, ensurepip, ssl, sqlite3 or" \
        "ctypes):$unsuitable" >&2
fi
fail "$needed, with venv (Debian: apt-get install python3-venv); install one, or name it: make PYTHON=/path/to/python"
