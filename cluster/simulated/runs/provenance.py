"""Provenance of a run: code, libraries and input files."""

from __future__ import annotations

import hashlib
import os
import platform
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from importlib import metadata, resources
from operator import attrgetter
from pathlib import Path
from typing import Any

from cluster.files.datacenter.loader import source_files
from cluster.files.datacenter.reading.sources import Source
from cluster.runtime.policies.loading import all_sources
from cluster.runtime.version import VERSION
from cluster.system.features import system_title
from fusion.spec import Datacenter, Trace

#: Libraries that could affect arithmetic, messages or the order of events.
LIBRARIES = ("grpcio", "numpy", "protobuf", "structlog")

_SUFFIXES = (".py", ".yaml")


@dataclass(frozen=True, slots=True)
class Provenance:
    """Part of a manifest that describes the origin of the run.

    ``commit`` is None where the code is not from a working copy of git; ``clean`` is true where
    that had no changes. ``code`` is a hash of its files, which records of earlier versions lack.
    """

    commit: str | None
    clean: bool | None
    versions: dict[str, str]
    inputs: tuple[dict[str, str], ...] = ()
    code: str | None = None

    @classmethod
    def from_json(cls, tree: Mapping[str, Any]) -> Provenance:
        return cls(
            commit=tree["commit"],
            clean=tree["clean"],
            versions=dict(tree["versions"]),
            inputs=tuple(tree["inputs"]),
            code=tree.get("code"),
        )

    def to_json(self) -> dict[str, Any]:
        return {
            "commit": self.commit,
            "clean": self.clean,
            "code": self.code,
            "versions": self.versions,
            "inputs": list(self.inputs),
        }


def current_origin(inputs: Sequence[dict[str, str]] = ()) -> Provenance:
    """Return the origin of a run by this process, with its ``inputs``."""
    commit, clean = _commit()
    return Provenance(commit, clean, library_versions(), tuple(inputs), code_hash())


def code_hash() -> str:
    """Return the SHA-256 of the code that this process imports, wherever that is installed."""
    digest = hashlib.sha256()
    for package in ("fusion", "cluster"):
        for name, file in _source_files(str(resources.files(package)), package):
            with open(file, "rb", buffering=0) as opened:  # noqa: PTH123 - see ``_source_files``
                content = hashlib.sha256(opened.read()).hexdigest()
            digest.update(f"{name} {content}\n".encode())
    return digest.hexdigest()


def _source_files(folder: str, name: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the path of each source file below ``folder``, in the order of names.

    There are thousands, and a ``Path`` for each would take longer than its hash.
    """
    with os.scandir(folder) as found:
        entries = sorted(found, key=attrgetter("name"))
    for entry in entries:
        if entry.is_dir(follow_symlinks=False):
            yield from _source_files(entry.path, f"{name}/{entry.name}")
        elif entry.name.endswith(_SUFFIXES):
            yield f"{name}/{entry.name}", entry.path


def library_versions() -> dict[str, str]:
    """Return the versions of Python, this package and all ``LIBRARIES``, and the system."""
    versions = {"python": platform.python_version(), "system": system_title()}
    versions["fusion-datacenter"] = VERSION
    for library in LIBRARIES:
        try:
            versions[library] = metadata.version(library)
        except metadata.PackageNotFoundError:
            versions[library] = "unknown"
    return versions


def inputs_of(source: str, datacenter: Datacenter, datasets: Path | None) -> list[dict[str, str]]:
    """Return path and SHA-256 of the datacenter file, of its bases, traces and policies."""
    files = source_files(source)
    found = [_entry(file.name, _content(file)) for file in files]
    folders = [file.folder for file in files if file.folder is not None]
    traces = [vm.spec.workload for vm in datacenter.vms if isinstance(vm.spec.workload, Trace)]
    for written in dict.fromkeys(trace.source for trace in traces):
        paths = _trace_files(written, folders, datasets)
        # Files in different folders can name different traces by the same words.
        found += [_entry(str(it) if paths[1:] else written, it.read_bytes()) for it in paths]
    for policy in all_sources(datacenter).values():
        found += [
            _entry(str(policy.path.parent / name), content) for name, content in policy.contents()
        ]
    return found


def _trace_files(written: str, folders: Sequence[Path], datasets: Path | None) -> list[Path]:
    """Return the files that ``written`` names in any of ``folders``, or else in the usual ones."""
    beside = {path.resolve(): path for path in _files(folders, written)}
    elsewhere = [place for place in (datasets, Path()) if place is not None]
    return [*beside.values()] or [*_files(elsewhere, written)][:1]


def _files(places: Sequence[Path], written: str) -> Iterator[Path]:
    return (place / written for place in places if (place / written).is_file())


def _content(file: Source) -> bytes:
    """Return a file as it is stored, which its text is not if it has other line ends."""
    if file.folder is None:
        return (resources.files("cluster.files.scenarios") / f"{file.name}.yaml").read_bytes()
    return Path(file.name).read_bytes()


def _entry(path: str, content: bytes) -> dict[str, str]:
    return {"path": path, "sha256": hashlib.sha256(content).hexdigest()}


def _commit() -> tuple[str | None, bool | None]:
    """Return the commit of the running code, and whether it is unchanged."""
    here = Path(__file__)
    if _git("ls-files", "--error-unmatch", here.name) is None:
        return None, None  # not from a working copy, or from that of another project
    commit, changes = _git("rev-parse", "HEAD"), _git("status", "--porcelain")
    return commit, None if changes is None else not changes


def _git(*arguments: str) -> str | None:
    """Return the output of git for the folder of this file, or None where it fails."""
    try:
        done = subprocess.run(
            ["git", "-C", str(Path(__file__).parent), *arguments],
            capture_output=True,
            text=True,
            timeout=10,
            check=True,
        )
    except OSError, subprocess.SubprocessError:
        return None
    return done.stdout.strip()
