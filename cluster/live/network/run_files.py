"""Logs, black boxes, guest record and stores of a run on several machines, in one folder.

Each relay serves those of its machine directly, so that no supervisor is needed. Nothing else in
the folder of a run can be asked for, and so no credentials leave it.
"""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import tempfile
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path, PurePosixPath
from typing import Any, cast
from urllib.parse import urlsplit

import grpc

from cluster.files.guest_record import RECORD_FILE
from cluster.live.guest_record import journal as guest_journal
from cluster.live.network.network import CHANNEL_OPTIONS
from cluster.live.network.run_token import check_call, token_metadata
from cluster.live.network.tls import COMMON_NAME, Tls
from cluster.live.run.machines import machine_of, machines_of, own_machine
from cluster.live.run.permissions import create_private, write_private
from cluster.live.run.run_copy import copy_store
from cluster.live.run.run_state import RunState
from cluster.rpc.errors import streaming
from cluster.rpc.v1.machines_pb2 import CopyFilesRequest, FilePart
from cluster.rpc.v1.machines_pb2_grpc import RunFilesServicer, RunFilesStub
from cluster.runtime import wall_clock
from cluster.runtime.parties import BMC, LAUNCHER, VRM
from fusion.errors import FusionError, Refused

#: Patterns of the files of which each machine has its own, and of the stores.
BOXES = ("black-boxes/*.box",)
LOGS = ("logs/*", *BOXES)
GUEST_RECORD = (RECORD_FILE, guest_journal.JOURNALS)
STORES = ("*.sqlite", "*/*.sqlite")

#: Folder in that of a run that has ended, with the stores of its VRM from other machines.
GATHERED = "gathered/stores"
_ABSENT = "absent.json"  # in that folder: the reasons by machine where stores are missing

_PART_BYTES = 1 << 20
_HERE = "here"

#: Folder in that of a halted run to which an operator copies the run's folder of another machine.
COPIES = "copies"

#: Patterns of files by the address of their machine.
Wanted = Mapping[str, Sequence[str]]


class RunFilesService(RunFilesServicer):
    """Serves the files in the folder ``run`` to callers with ``token``."""

    def __init__(self, run: Path, token: str, have_roles_ended: Callable[[], bool]) -> None:
        self._run = run
        self._token = token
        self._have_roles_ended = have_roles_ended

    @streaming
    async def CopyFiles(self, request: CopyFilesRequest, context: Any) -> AsyncIterator[FilePart]:
        check_call(context, self._token)
        if request.only_ended and not self._have_roles_ended():
            raise Refused("its processes haven't exited")
        yield FilePart()
        parts = _parts_of(self._run, request.patterns)
        while (part := await asyncio.to_thread(next, parts, None)) is not None:
            yield part


def files_port(run: RunState) -> int:
    """Return the port at which relays serve files: that of their metrics, which use loopback."""
    return urlsplit(run.metrics_urls[LAUNCHER]).port or 0


def all_stores(run: RunState) -> dict[str, list[str]]:
    """Return the stores in use. A machine that a node has left still has an old one of it."""
    wanted = _of_nodes(run, [node for pair in run.nodes.values() for node in pair])
    wanted[machine_of(run, BMC)].append("*.sqlite")
    return wanted


def stores_of_vrm(run: RunState) -> dict[str, list[str]]:
    """Return the stores in use of the VRM, or of both its nodes."""
    if VRM in run.nodes:
        return _of_nodes(run, run.nodes[VRM])
    return {machine_of(run, BMC): [f"{VRM}.sqlite", "requests.sqlite"]}


def logs_and_stores(run: RunState) -> dict[str, list[str]]:
    """Return the stores in use, and the logs and black boxes of all machines."""
    wanted = all_stores(run)
    for machine, patterns in on_all_machines(run, LOGS).items():
        wanted.setdefault(machine, []).extend(patterns)
    return wanted


def on_all_machines(run: RunState, patterns: Sequence[str]) -> Wanted:
    """Return ``patterns`` for each machine, also for those that cannot answer."""
    machines = machines_of(Path(run.folder))
    known = (*machines.answering, *machines.silent, *machines.lost) if machines else ()
    return dict.fromkeys(known, patterns)


def _of_nodes(run: RunState, nodes: Iterable[str]) -> defaultdict[str, list[str]]:
    wanted = defaultdict(list)
    for node in nodes:
        wanted[machine_of(run, node)].append(f"{node}/*.sqlite")
    return wanted


def gather(
    run: RunState, wanted: Wanted, target: Path, *, only_ended: bool = False
) -> dict[str, str]:
    """Copy files to the folder ``target``; return the reason by machine where some are missing.

    Logs of the same name are joined. With ``only_ended``, a machine's roles must have ended, and
    its folder in ``COPIES`` stands for it. Raises ``OSError`` if ``target`` cannot be written.
    """
    machines = machines_of(Path(run.folder))
    target.mkdir(mode=0o700, parents=True, exist_ok=True)

    def fetch(machine: str, folder: Path) -> str:
        if machine in ("", own_machine(run)):
            return _write(_parts_of(Path(run.folder), wanted[machine]), folder)
        if only_ended and (copy := Path(run.folder, COPIES, machine)).is_dir():
            if not all(any(copy.glob(pattern)) for pattern in wanted[machine]):
                return f"they are not in {copy}"
            return _write(_parts_of(copy, wanted[machine]), folder)
        if machines is not None and machine in machines.lost:
            return "it is lost"
        request = CopyFilesRequest(patterns=wanted[machine], only_ended=only_ended)
        try:
            return _write(_parts_from(run, machine, request), folder)
        except FusionError as failure:
            shutil.rmtree(folder, ignore_errors=True)  # its last file may be incomplete
            return str(failure)

    with tempfile.TemporaryDirectory(dir=target) as drafts, ThreadPoolExecutor() as threads:
        folders = [Path(drafts, machine or _HERE) for machine in wanted]
        failures = dict(zip(wanted, threads.map(fetch, wanted, folders), strict=True))
        _merge(folders, target)
    return {machine: why for machine, why in failures.items() if why}


def keep_stores(run: RunState, wanted: Wanted) -> None:
    """Copy stores to ``GATHERED``. They count as absent until the end. Raises ``OSError``."""
    target = Path(run.folder, GATHERED)
    draft = target.with_suffix(".new")
    if not target.exists():
        target.mkdir(mode=0o700, parents=True)
        unfinished = dict.fromkeys(wanted, "the copy hadn't finished at shutdown")
        write_private(target / _ABSENT, json.dumps(unfinished))
    write_private(draft / _ABSENT, json.dumps(gather(run, wanted, draft)))
    shutil.rmtree(target, ignore_errors=True)
    draft.replace(target)


def absent_stores(stores: Path) -> dict[str, str]:
    """Return the reason by machine where ``keep_stores`` could not copy to the folder."""
    file = stores / _ABSENT
    return json.loads(file.read_bytes()) if file.exists() else {}


def _parts_from(run: RunState, machine: str, request: CopyFilesRequest) -> Iterator[FilePart]:
    """Yield the parts that a relay sends. Raises ``FusionError``."""
    options = (*CHANNEL_OPTIONS, ("grpc.ssl_target_name_override", COMMON_NAME))
    try:
        credentials = Tls(**run.tls).channel_credentials()
    except OSError as error:
        raise FusionError(f"{error.filename} cannot be read: {error.strerror}") from error
    with grpc.secure_channel(f"{machine}:{files_port(run)}", credentials, options) as channel:
        stub: Any = RunFilesStub(cast(Any, channel))  # its types are asynchronous
        try:
            yield from stub.CopyFiles(request, metadata=token_metadata(Path(run.folder)))
        except grpc.RpcError as failure:
            is_silent = failure.code() is grpc.StatusCode.UNAVAILABLE
            raise FusionError(
                "it is not responding" if is_silent else failure.details()
            ) from failure


def _parts_of(run: Path, patterns: Iterable[str]) -> Iterator[FilePart]:
    offered = (file for each in (*LOGS, *GUEST_RECORD, *STORES) for file in sorted(run.glob(each)))
    rooted = [f"/{pattern}" for pattern in patterns]
    for file in offered:
        path = file.relative_to(run).as_posix()
        if any(map(PurePosixPath("/", path).match, rooted)) and not file.is_symlink():
            try:
                yield from _parts_of_file(file, path)
            except FileNotFoundError:  # a log that has been rotated
                continue
            except OSError as error:
                yield FilePart(path=path, failure=error.strerror or str(error))


def _parts_of_file(file: Path, path: str) -> Iterator[FilePart]:
    age_s = wall_clock.unix() - file.stat().st_mtime
    with tempfile.TemporaryDirectory() as drafts:
        if file.suffix == ".sqlite":
            copy_store(file, file := Path(drafts, file.name))
        elif file.suffix == guest_journal.ENDING:  # only this machine can inspect its process
            entries = guest_journal.read_journal(file)
            file = Path(drafts, file.name)
            file.write_bytes(guest_journal.sealed(entries))
        with file.open("rb") as opened:
            while content := opened.read(_PART_BYTES):
                yield FilePart(path=path, content=content, age_s=age_s)


def _write(parts: Iterable[FilePart], folder: Path) -> str:
    """Write the files of one machine; return the reasons for those that it could not read."""
    failures = []
    for part in parts:
        file = folder / part.path
        if not part.path or not file.resolve().is_relative_to(folder.resolve()):
            continue
        if part.failure:
            file.unlink(missing_ok=True)
            failures.append(f"{part.path} cannot be read ({part.failure})")
            continue
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        create_private(file)
        with file.open("ab") as opened:
            opened.write(part.content)
        changed_s = wall_clock.unix() - part.age_s
        os.utime(file, (changed_s, changed_s))
    return "; ".join(failures)


def _merge(folders: Iterable[Path], target: Path) -> None:
    """Move the files of all machines to ``target``. A host has files wherever it has run."""
    files = [(file, folder) for folder in folders for file in folder.rglob("*") if file.is_file()]
    written = set()
    for file, folder in sorted(files, key=lambda each: each[0].stat().st_mtime):
        place = target / file.relative_to(folder)
        place.parent.mkdir(mode=0o700, exist_ok=True)
        if place not in written:
            for journal in ("-wal", "-shm"):  # of a store that is replaced
                Path(f"{place}{journal}").unlink(missing_ok=True)
            file.replace(place)
        elif place.parent.name == "logs":
            with place.open("ab") as joined, file.open("rb") as later:
                shutil.copyfileobj(later, joined)
            shutil.copystat(file, place)
        else:
            file.replace(place.with_name(f"{folder.name}.{place.name}"))
        written.add(place)
