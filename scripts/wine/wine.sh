#!/usr/bin/env bash
# Runs a program of a Windows build of Python under Wine.
#
#     scripts/wine/wine.sh install          # Python, the dependencies, and a wheel of this clone
#     scripts/wine/wine.sh fusion validate demo
#     scripts/wine/wine.sh python -m pytest tests/systems
#     scripts/wine/wine.sh end              # ends all Windows processes
#
# Everything lies in FUSION_WINE, by default ~/.cache/fusion-wine, and takes about 1.5 GB.
# Needs Debian's packages wine, wine64 and binutils, and micromamba. Drive Z: is this machine.
set -euo pipefail
clone=$(cd "$(dirname "$0")/../.." && pwd)
folder=${FUSION_WINE:-${XDG_CACHE_HOME:-$HOME/.cache}/fusion-wine}
version=$(cat "$clone/.python-version")
# The names of many users have a space or an accent, and so have the paths of their programs.
venv='C:\my café\venv'

export WINEPREFIX=$folder/prefix WINEARCH=win64 WINEDEBUG=-all
# Without mscoree and mshtml, Wine does not try to download Mono and Gecko.
export WINEDLLOVERRIDES="mscoree=;mshtml=;winemenubuilder.exe=;winedbg.exe=;ucrtbase=n,b"
export WINEPATH="$venv\\Scripts;C:\\python;C:\\python\\Library\\bin${FUSION_WINE_PATH:+;$FUSION_WINE_PATH}"
# Wine reads the names of files in the encoding of the locale.
export LC_ALL=C.UTF-8
unset DISPLAY WAYLAND_DISPLAY PYTHONPATH PYTHONDONTWRITEBYTECODE PYTHONUTF8 PYTHONIOENCODING
c=$WINEPREFIX/drive_c
linux_pip=("$clone/.venv/bin/python" -m pip --quiet --disable-pip-version-check)
windows_pip=(wine "$venv\\Scripts\\python.exe" -m pip --isolated --quiet --disable-pip-version-check)

install_python() {
    for program in wine ld micromamba; do
        command -v $program >/dev/null || { echo "$program is missing; see the top of $0" >&2; exit 2; }
    done
    rm -rf "$WINEPREFIX"
    mkdir -p "$folder"
    wineboot --init
    winecfg -v win10
    CONDA_OVERRIDE_WIN=10 MAMBA_ROOT_PREFIX=$folder/mamba micromamba create --quiet --yes \
        --platform win-64 --prefix "$c/python" --override-channels -c conda-forge python=$version
    rm -rf "$folder/mamba"
    # Wine 8 lacks three functions. 1: one that _wmi needs; the module platform does without it.
    rm -f "$c/python/DLLs/_wmi.pyd"
    # 2: CopyFile2; shutil does without it.
    echo 'import _winapi; vars(_winapi).pop("CopyFile2", None)' >"$c/python/Lib/sitecustomize.py"
    # 3: ProcessPrng, for all wheels in Rust. This DLL has no code, and forwards to RtlGenRandom.
    printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$folder/prng.def"
    ld -m i386pep --shared -e 0 -o "$c/windows/system32/bcryptprimitives.dll" "$folder/prng.def"
    # Users have a venv too, whose python.exe starts the real one as a second process.
    wine 'C:\python\python.exe' -m venv "$venv"
}

# The pip of Linux downloads the wheels, since it is set up for an index.
install_dependencies() {
    "$clone/.venv/bin/python" - "$clone/pyproject.toml" >"$folder/requirements.txt" <<'PYTHON'
import sys, tomllib
with open(sys.argv[1], "rb") as file:
    print(*tomllib.load(file)["project"]["dependencies"], sep="\n")
# That pip reads markers as on Linux, so it would miss the first two.
print(*"colorama tzdata pytest pytest-timeout hypothesis".split(), sep="\n")
PYTHON
    "${linux_pip[@]}" download --platform win_amd64 --python-version $version --only-binary=:all: \
        --constraint "$clone/constraints.txt" --requirement "$folder/requirements.txt" --dest "$c/wheels"
    "${windows_pip[@]}" install --no-index --find-links 'C:\wheels' --requirement "Z:$folder/requirements.txt"
    rm -rf "$c/wheels"
}

install_wheel() {
    (cd "$clone" && .venv/bin/python -m tests.support.manual.installed_wheel "$c/wheels")
    "${windows_pip[@]}" install --no-index --no-deps --force-reinstall --find-links 'C:\wheels' fusion-datacenter
    rm -rf "$c/wheels"
}

install() {
    local wanted
    wanted=$(cat "$0" "$clone/pyproject.toml" "$clone/constraints.txt" | sha256sum)
    if [ "$(cat "$folder/installed" 2>/dev/null)" != "$wanted" ]; then
        echo "Installing Python for Windows and the dependencies in $folder; this takes some minutes ..."
        install_python
        install_dependencies
        echo "$wanted" >"$folder/installed"
    fi
    echo "Installing a wheel of this clone ..."
    install_wheel
}

# Python cannot start if Wine gives it a plain file as its output.
if [ -f /dev/stdout ]; then exec > >(cat); fi
if [ -f /dev/stderr ]; then exec 2> >(cat >&2); fi
case ${1:-} in
install) install </dev/null ;;
end) wineserver --kill || true ;;
"") echo "name a program; see the top of $0" >&2; exit 2 ;;
*) exec wine "$venv\\Scripts\\$1.exe" "${@:2}" ;;
esac
