"""``collect`` and ``audit``: tools for incidents, which work without the VRM."""

from __future__ import annotations

import time
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from typing import Annotated

import typer

from cluster.api.values import duration
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.tools.support import runs
from fusion.base.names import format_names, suggestion
from fusion.errors import InvalidInput
from fusion.units import format_count, format_size


def collect(
    *,
    run: Annotated[
        str | None,
        typer.Option(
            "--run",
            metavar="RUN",
            help="Name or folder of a run, or 'previous'; default: the current or most recent run.",
        ),
    ] = None,
    last: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="Collect only the end of the run, such as the last 30m of emulated time.",
        ),
    ] = None,
    only: Annotated[
        list[str] | None,
        typer.Option(
            metavar="PART",
            help="Collect only the summary and this part: logs, black-boxes or state; can be "
            "repeated.",
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            metavar="DIR", help="Folder to create; default: a new one in the current folder."
        ),
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Collect a support bundle: logs, black boxes, state and a summary.

    The bundle is written both as a folder and as an archive, with secrets left out. This also works
    while the VRM is down, and after 'fusion down'.
    """
    from cluster.tools.support.collection.collect import collect as write_collection

    last_s = None if last is None else duration(last, "--last")
    if last_s is not None and last_s <= 0:
        raise InvalidInput(f"--last: {last} is too short; try 30m, for example")
    parts = _parts(only or ())
    found = runs.find_run(datacenter, run)
    target = _new_folder(found.datacenter) if out is None else out.resolve()
    done = write_collection(found, target, last_s=last_s, parts=parts)
    size_bytes = done.archive.stat().st_size
    if json:
        output.document(
            {
                "datacenter": found.datacenter,
                "run": found.folder.name,
                "folder": str(done.folder),
                "archive": str(done.archive),
                "archive_bytes": size_bytes,
                "silent": list(done.silent),
                "missing": [{"what": what, "reason": why} for what, why in done.missing],
            }
        )
        return
    print(f"collected {found.folder.name} of {found.datacenter}")
    print(f"  summary  {done.folder / 'summary.md'}")
    print(f"  archive  {done.archive} ({format_size(size_bytes)})")
    if done.silent:
        print(f"  no response from {format_names(done.silent, 12)}")
    if done.missing:
        print(f"  missing  {format_count(len(done.missing), 'item')}, see missing.md")


def _parts(only: Sequence[str]) -> tuple[str, ...]:
    from cluster.tools.support.collection.folder import PARTS

    words = [word.strip().removesuffix("/") for each in only for word in each.split(",")]
    for word in words:
        if word not in PARTS:
            hint = suggestion(word, PARTS, f"use {', '.join(PARTS[:-1])} or {PARTS[-1]}")
            raise InvalidInput(f"--only: unknown support bundle part {word!r}; {hint}")
    return tuple(part for part in PARTS if part in words or not words)


def _new_folder(datacenter: str) -> Path:
    from cluster.tools.support.collection.folder import is_free

    name = f"fusion-{datacenter}-{time.strftime('%Y%m%d-%H%M%S')}"
    folders = (Path.cwd() / (f"{name}-{number}" if number > 1 else name) for number in count(1))
    return next(filter(is_free, folders))


def audit(
    datacenter: Annotated[
        str | None,
        typer.Option(
            "--datacenter", "-d", metavar="NAME", help="Check only this datacenter; default: all."
        ),
    ] = None,
    json: Json = False,
) -> int:
    """Check the security of the emulator's ports, files and logins.

    The audit covers the emulator's ports, files, certificates and users on this machine. It doesn't
    open any connections, and exits 1 if there are findings.
    """
    from cluster.tools.support.audit.audit import audit as check

    found = [runs.current_run(folder) for folder in runs.datacenters(datacenter)]
    report = check(found)
    findings = report.by_urgency()
    if json:
        output.document(
            {
                "datacenters": [run.datacenter for run in found],
                "findings": [finding._asdict() for finding in findings],
                "checked": {f"{noun}s": number for noun, number in report.checked.items()},
                "unchecked": report.unchecked,
            }
        )
    else:
        for each in findings:
            print(_shown(f"{each.level:<7}{each.place} {each.text}"))
            print(_shown(f"       remedy: {each.remedy}"))
        for text in report.unchecked:
            output.warning(_shown(f"not checked: {text}"))
        checked = ", ".join(format_count(number, noun) for noun, number in report.checked.items())
        result = format_count(len(findings), "finding") if findings else "no findings"
        print(f"{result} in {format_names([run.datacenter for run in found], 5)} ({checked})")
    return ExitCode.FAILED if findings else ExitCode.DONE


def _shown(text: str) -> str:
    """Return a line in which names of users and files cannot control the terminal."""
    return text if text.isprintable() else ascii(text)[1:-1]
