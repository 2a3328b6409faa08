#!/bin/sh
# Makes a virtual environment in the folder given, unless one with the right Python is there already.
# Its Python is $PYTHON, or else the first one on PATH that works, or else one that uv provides.
# .python-version has the version.
set -euf
folder=$1
read -r wanted <"${0%/*}/../.python-version"
needed="Python $wanted is needed"

version_of() { "$@" -c 'import sys; print("%d.%d" % sys.version_info[:2])' </dev/null; }

has_wanted_version() { [ "$(version_of "$1" 2>/dev/null)" = "$wanted" ]; }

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

# Prints the path of each Python with that version that runs; a shim of pyenv may exist and fail.
candidates() {
    IFS=:
    for place in $PATH; do
        case $place in /*) ;; *) continue ;; esac
        for name in python3 python "python$wanted"; do
            if has_wanted_version "$place/$name"; then echo "$place/$name"; fi
        done
    done
}

fail() {
    echo "$1" >&2
    exit 1
}

if has_wanted_version "$folder/bin/python"; then
    # An environment of another tool may come without pip.
    if [ -x "$folder/bin/pip" ] || "$folder/bin/python" -m ensurepip --default-pip >/dev/null 2>&1; then
        exit 0
    fi
fi

if [ -n "${PYTHON:-}" ]; then
    version=$(version_of $PYTHON) || fail "PYTHON=$PYTHON does not run; $needed"
    [ "$version" = "$wanted" ] || fail "PYTHON=$PYTHON is $version; $needed"
    exec $PYTHON -m venv --clear "$folder"
fi

unsuitable=
while read -r python; do
    [ -n "$python" ] || continue
    if is_suitable "$python" && "$python" -m venv --clear "$folder" </dev/null; then
        echo "$folder has Python $wanted ($python)"
        exit 0
    fi
    unsuitable="$unsuitable $python"
done <<END
$(candidates)
END

if [ -n "$unsuitable" ]; then
    echo "Not usable (a pre-release, free-threaded, or without venv, ensurepip, ssl, sqlite3 or" \
        "ctypes):$unsuitable" >&2
fi

# Prints the path of uv. If PATH has none, pip installs it in .uv, with whichever Python there is.
find_uv() {
    command -v uv && return
    if [ ! -x .uv/bin/uv ]; then
        python=$(command -v python3 || command -v python) &&
            "$python" -m venv --clear .uv >&2 &&
            .uv/bin/pip install --quiet --disable-pip-version-check uv >&2 || return
    fi
    echo .uv/bin/uv
}

echo "$needed; getting it with uv ..."
# uv would choose an unusable one on PATH over a download.
uv=$(find_uv) &&
    "$uv" venv --quiet --clear --no-project ${unsuitable:+--managed-python} --python "$wanted" "$folder" &&
    "$folder/bin/python" -m ensurepip --default-pip >/dev/null ||
    fail "$needed, and uv couldn't provide it; install it, or name it: make PYTHON=/path/to/python"
