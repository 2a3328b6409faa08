"""Check of files: only their owner can use them, and no secret outlives its run."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cluster.live.run.credentials import CREDENTIALS
from cluster.live.run.run_folder import runs_of
from cluster.system import shell
from cluster.system.features import Feature, system_title
from cluster.system.user import can_keep_secrets, user_id
from cluster.tools.support.audit.findings import Level, Report
from cluster.tools.support.runs import Run
from fusion.units import format_count

CHECK = "modes"

_OTHERS, _WRITING, _GROUP_USE = 0o077, 0o022, 0o060

#: More findings of one level below a folder become one.
_MOST = 10


def check_home(home: Path, report: Report) -> None:
    """Check the folder of all datacenters, whose names are no secret."""
    if not can_keep_secrets(home):
        text = "is outside your profile: others may be able to read the tokens and keys in it"
        remedy = "unset FUSION_HOME, or choose a folder in your profile"
        report.add(Level.MEDIUM, CHECK, home, text, remedy)
    if not Feature.FILE_MODES.is_available:
        report.unchecked.append(
            f"file permissions in {home}: {system_title()} doesn't use file modes"
        )
        return
    mode = home.stat().st_mode
    if mode & stat.S_IWOTH and not mode & stat.S_ISVTX:
        text = f"has mode {mode & 0o777:o}: others can replace datacenters in it"
        report.add(Level.HIGH, CHECK, home, text, f"chmod 700 {shell.quote(str(home))}")


def check_modes(run: Run, report: Report) -> None:
    """Check all files of the datacenter of ``run``, with those of its earlier runs."""
    _check_tree(run.folder.parent, report)
    if run.state is None or not run.recorded:
        return
    if (libvirt := run.state.libvirt) and not Path(libvirt.folder).is_relative_to(run.folder):
        _check_tree(Path(libvirt.folder), report)
    if run.state.ray_folder:  # Ray opens all below it, and relies on this folder
        _check_one(Path(run.state.ray_folder), report, Level.HIGH)
    if key := run.state.tls.get("key"):
        _check_one(Path(key).resolve(), report, Level.HIGH)


def check_leftovers(run: Run, report: Report) -> None:
    """Find keys and logins in the runs that have ended, of the datacenter of ``run``."""
    for folder in runs_of(run.folder.parent):
        if folder == run.folder and (run.running or run.damage):
            continue
        if left := [name for name in CREDENTIALS if os.path.lexists(folder / name)]:
            remedy = "rm " + shell.join(str(folder / name) for name in left)
            if folder == run.folder and run.recorded:
                remedy = f"fusion down -d {run.datacenter}"
            text = f"has ended, but still contains {', '.join(left)}"
            report.add(Level.LOW, "passwords", folder, text, remedy)


def _check_tree(top: Path, report: Report) -> None:
    found = Report()
    for path in _walk(top, report):
        _check_one(path, found)
    report.count("file", found.checked.get("file", 0))
    for level in Level:
        findings = [each for each in found.findings if each.level is level]
        if len(findings) <= _MOST or level is Level.HIGH:
            report.findings += findings
            continue
        text = f"{format_count(len(findings), 'file')} are accessible to others, such as "
        remedy = f"chmod -R go= {shell.quote(str(top))}"
        report.add(level, CHECK, top, text + findings[0].place, remedy)


def _walk(top: Path, report: Report) -> Iterator[Path]:
    def unread(error: OSError) -> None:
        if not isinstance(error, FileNotFoundError):
            report.unchecked.append(f"{error.filename}: {error.strerror}")

    yield top.resolve()
    for parent, folders, files in os.walk(top, onerror=unread):
        yield from (Path(parent) / name for name in sorted((*folders, *files)))


def _check_one(path: Path, report: Report, level: Level | None = None) -> None:
    with suppress(OSError):  # it was removed meanwhile
        status = path.lstat()
        if stat.S_ISLNK(mode := status.st_mode):
            return
        report.count("file")
        shared = stat.S_ISSOCK(mode) and path.name.endswith("-ro")
        # Kubernetes mounts keys as files of root, which the process reads through its group.
        mounted = level is not None and stat.S_ISREG(mode) and status.st_uid != user_id()
        allowed = _GROUP_USE if shared else stat.S_IRGRP if mounted else 0
        if not (excess := mode & _OTHERS & ~allowed):
            return
        wanted = 0o700 if stat.S_ISDIR(mode) else 0o660 if shared else 0o600
        secret = _secret_in(path, mode)
        if level is None:
            level = Level.HIGH if secret else Level.MEDIUM if excess & _WRITING else Level.LOW
        verb = "use" if stat.S_ISSOCK(mode) else "change" if excess & _WRITING else "read"
        text = f"has mode {mode & 0o777:o}: others can {verb} {secret or 'it'}"
        report.add(level, CHECK, path, text, f"chmod {wanted:o} {shell.quote(str(path))}")


def _secret_in(path: Path, mode: int) -> str:
    """Return what others get by a file; empty if that is nothing but records."""
    if stat.S_ISSOCK(mode):
        return "the host behind this socket"
    if path.name.endswith(("key.pem", ".key")):
        return "this key"
    if path.name == "run.json" or any(path.match(name) for name in CREDENTIALS):
        return "the password or token in it"
    if path.name.startswith("vrm.sqlite") or path.name == "fingerprints.json":
        return "the password hashes in it"
    return ""
