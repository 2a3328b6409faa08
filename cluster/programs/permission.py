"""Checks before anything starts: the user's consent, the machine, and the programs themselves."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster.programs.tool_paths import find_tool
from cluster.runtime.children import python_command
from cluster.system.features import Feature
from fusion.errors import WOULD_RUN, Refused
from fusion.programs import words
from fusion.programs.published import Published, parse_published
from fusion.settings.programs import Programs
from fusion.spec import Datacenter

OPTION = "--run-programs"

_HOW_TO_ALLOW = (
    "on Ubuntu 24.04, allow them with 'sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0'"
    "; elsewhere, user.max_user_namespaces and kernel.unprivileged_userns_clone must not be 0; a "
    "container needs '--security-opt seccomp=unconfined --security-opt apparmor=unconfined "
    "--security-opt systempaths=unconfined'"
)


def check_programs(datacenter: Datacenter, *, allowed: bool, option: str = OPTION) -> None:
    """Raise ``Refused`` unless the programs of ``datacenter``, if it has any, may and can run.

    ``option`` is the way in which the user gives the consent.
    """
    programs = datacenter.programs
    if programs is None:
        return
    Feature.REAL_PROGRAMS.require()  # before the consent, which would not help
    if not allowed:
        lines = "".join(f"\n  {line}" for line in command_lines(programs))
        raise Refused(
            f"datacenter {datacenter.name} includes programs that would run with your "
            f"permissions; add {option} if you trust the file.{WOULD_RUN}{lines}"
        )
    if datacenter.speed != 1:
        raise Refused(
            f"speed: must be 1, not {datacenter.speed:g}, because real programs need real time"
        )
    _check_installed(programs)
    check_machine()


def check_published(
    datacenter: Datacenter, texts: Sequence[str], place: str = "--publish"
) -> tuple[Published, ...]:
    """Return the ports in ``texts``. Raises ``FusionError`` unless they can be published now."""
    if not texts:
        return ()
    from cluster.programs.publishing import listen_at

    published = parse_published(texts, datacenter.programs, place)
    for each in published:
        listen_at(each).close()
    return published


def command_lines(programs: Programs) -> Iterator[str]:
    """Yield the commands that would run, safe for terminals; equal programs share their lines."""
    owners: dict[tuple[str, ...], list[str]] = {}
    for spec in programs.vms:
        variables = [f"{name}={value}" for name, value in spec.environment]
        lines = [quoted([*variables, *spec.run])]
        if spec.root:
            lines.append("(root) with control over its own VM's network")
        if spec.ready is not None and spec.ready.run:
            lines.append(f"(ready) {quoted(spec.ready.run)}")
        lines += [f"(writes) {quoted([name])}" for name, _ in spec.files]
        owners.setdefault(tuple(lines), []).append(spec.vm)
    for texts, vms in owners.items():
        names = ", ".join(vms) if len(vms) <= 3 else f"{vms[0]} and {len(vms) - 1} more"
        yield from (f"{names}: {text}" for text in texts)
    if programs.environment:
        yield f"clients: {quoted([f'{name}={value}' for name, value in programs.environment])}"
    for probe in programs.probes:
        contact = probe.contact
        yield f"probe {probe.name}: {quoted(contact.run) or contact.tcp or contact.http}"


def quoted(command: Sequence[str]) -> str:
    """Return a command as one line, without characters that control terminals."""
    return "".join(it if it.isprintable() else ascii(it)[1:-1] for it in shlex.join(command))


def is_installed(command: Sequence[str], folder: str, path: str | None = None) -> bool:
    """Return whether the program of a command exists, or may exist once its VM has booted."""
    if words.words_in(command[0] + (path or "")) - {"FOLDER"}:
        return True
    program = words.expand(command[0], {"FOLDER": folder})
    path = path and words.expand(path, {"FOLDER": folder})
    return shutil.which(Path(folder, program) if "/" in program else program, path=path) is not None


def _check_installed(programs: Programs) -> None:
    of_clients = dict(programs.environment).get("PATH")
    commands = [(f"probe {it.name}", it.contact.run, "", of_clients) for it in programs.probes]
    with_paths: list[tuple[str, tuple[str, ...], str, str | None]] = [
        (f"VM {spec.vm}", command, spec.folder, dict(spec.environment).get("PATH"))
        for spec in programs.vms
        for command in (spec.run, spec.ready.run if spec.ready else ())
    ]
    missing: dict[str, str] = {}
    for owner, command, folder, path in (*with_paths, *commands):
        if command and not is_installed(command, folder or programs.folder, path):
            missing.setdefault(command[0], f"{owner} needs the program {quoted(command[:1])}")
    if missing:
        raise Refused(
            f"{'; '.join(missing.values())}, which is missing or not executable; install it, or "
            "specify its path"
        )


def check_machine() -> None:
    """Raise ``Refused`` if this machine cannot run programs in namespaces."""
    Feature.REAL_PROGRAMS.require()
    for tool, package in (("ip", "iproute2"), ("tc", "iproute2"), ("nft", "nftables")):
        if find_tool(tool) is None:
            raise Refused(
                f"real programs need the program {tool!r}, which is missing; install {package}"
            )
    trial = subprocess.run(
        python_command("cluster.programs.trial"),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if trial.returncode != os.EX_OK:
        reason = (trial.stdout or trial.stderr).strip().rpartition("\n")[2]
        raise Refused(
            f"real programs need user namespaces, which this system forbids ({reason}); "
            f"{_HOW_TO_ALLOW}"
        )
