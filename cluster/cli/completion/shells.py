"""Scripts that connect bash, zsh and fish to ``answer``, and their installation."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable
from contextlib import suppress
from enum import StrEnum
from pathlib import Path


class Shell(StrEnum):
    """Shells with completion."""

    BASH = "bash"
    ZSH = "zsh"
    FISH = "fish"


# No script evaluates the answer, so that names stay text.
_BASH = r"""
_fusion() {
    local paths word
    COMPREPLY=()
    {
        read -r paths
        while IFS= read -r word; do COMPREPLY+=("$word"); done
    } < <("${1/#\~/$HOME}" __complete bash "${COMP_LINE:0:COMP_POINT}" "$COMP_LINE" "$2" \
        2>/dev/null </dev/null)
    local kind=file fallback=default
    case $paths in
        files) ;;
        folders) kind=directory fallback=dirnames ;;
        *) return 0 ;;
    esac
    if ((${#COMPREPLY[@]})); then
        compopt -o filenames 2>/dev/null
        while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -A $kind -- "$2")
    else
        compopt -o $fallback 2>/dev/null
    fi
    return 0
}
complete -F _fusion fusion
"""

_ZSH = r"""
_fusion() {
    local program=${${(Q)words[1]}/#\~/$HOME} before=${(j: :)words[1,CURRENT]} result=1
    local -a lines found
    lines=("${(@f)$($program __complete zsh "$before" "${(j: :)words}" 2>/dev/null </dev/null)}")
    found=("${(@)lines[2,-1]}")
    (( $#found )) && _describe -t fusion fusion found && result=0
    [[ $PREFIX == --*=* ]] && compset -P 1 '*='
    case $lines[1] in
        files) _files && result=0 ;;
        folders) _path_files -/ && result=0 ;;
    esac
    return result
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
compdef _fusion fusion
"""

_FISH = r"""
function __fusion_complete
    set -l program (string replace -r '^~' $HOME -- (commandline -opc)[1])
    type -q -- $program; or return
    set -l before (commandline -pc | string collect)
    set -l line (commandline -p | string collect)
    set -l lines ($program __complete fish "$before" "$line" 2>/dev/null </dev/null)
    string join \n -- $lines[2..-1]
    set -l token (commandline -ct)
    switch "$lines[1]"
        case files
            complete -C "__fusion_paths $token"
        case folders
            complete -C "__fusion_paths $token" | string match -r '.*/$'
    end
end
complete -c fusion -e
complete -c fusion -f -a '(__fusion_complete)'
"""


def script(shell: Shell) -> str:
    """Return the script that ``shell`` has to load."""
    body = {Shell.BASH: _BASH, Shell.ZSH: _ZSH, Shell.FISH: _FISH}[shell]
    return f"# Completion of fusion in {shell}, from 'fusion --show-completion {shell}'.{body}"


def current_shell() -> str:
    """Return the name of the shell that runs this command, or else that of the login shell."""
    from cluster.system.processes import look_up

    if (parent := look_up(os.getppid())) is not None:
        with suppress(ValueError):
            return Shell(parent.program.removeprefix("-"))  # which marks a login shell
    return Path(os.environ.get("SHELL", "")).name or "sh"


def install(shell: Shell, note: Callable[[str], object]) -> tuple[Path, Path | None]:
    """Write the script, and return its file and the start-up file that loads it, if one is needed.

    Raises ``Refused`` and ``Unwritten``.
    """
    from cluster.files.output_files import claim_file, reported, write_output

    if shell is Shell.FISH:
        file = _folder("XDG_CONFIG_HOME", ".config") / "fish" / "completions" / "fusion.fish"
    else:
        file = _folder("XDG_DATA_HOME", ".local/share") / "fusion" / f"completion.{shell}"
    with reported(file):
        file.parent.mkdir(parents=True, exist_ok=True)
    claim_file(file, note)
    write_output(file, script(shell))
    if shell is Shell.FISH:
        return file, None
    start_up = Path.home() / ".bashrc" if shell is Shell.BASH else _folder("ZDOTDIR", "") / ".zshrc"
    quoted = shlex.quote(str(file))
    with reported(start_up):
        _add_line(start_up, os.fsencode(f"if [ -r {quoted} ]; then . {quoted}; fi"))
    return file, start_up


def _folder(variable: str, in_home: str) -> Path:
    return Path(os.environ.get(variable) or Path.home() / in_home).absolute()


def _add_line(file: Path, line: bytes) -> None:
    """Append ``line`` unless the file has it; all else stays as the user wrote it."""
    present = file.read_bytes() if file.exists() else b""
    if line not in present.splitlines():
        with file.open("ab") as stream:
            stream.write(b"\n" * bool(present) + line + b"\n")
