"""Time in which the data of volumes would be copied, for moves, clones, replicas and merges.

No byte is sent. The VRM counts the time, since only its clock follows skips of quiet time, and
checks at every renewal that a real copy could go on.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.array_client import (
    ArrayCalls,
    ArrayClient,
    ArrayUnavailable,
    repeat_while_silent,
)
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.volumes_pb2_grpc import ArrayVolumesStub
from cluster.runtime.network import Network
from cluster.runtime.quiet import SkipConditions
from fusion.base.periods import ROUNDING_S
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, Refused
from fusion.spec import VolumeSpec
from fusion.storage.attached_volumes import PRESENT, id_of, volumes_in
from fusion.storage.data_copies import (
    ASSUMED_DATA,
    DUPLICATING,
    PATIENCE_LEASES,
    DataCopies,
    DataCopy,
    move_bytes_s,
    timed_bytes,
)
from fusion.storage.pool_spec import Condition
from fusion.units import format_duration, format_size

#: Attempts to reach an array that does not answer.
ATTEMPTS = 10

type Volumes = Mapping[VolumeId, VolumeSpec]


def volumes_of(vm: Vm, snapshot: int = PRESENT) -> Volumes:
    """Return the volumes that ``vm`` has in a snapshot."""
    return {id_of(vm.number, at, it): it for at, it in volumes_in(vm.spec, snapshot).items()}


@dataclass(eq=False)
class CopyJob:
    """Copy of the ``data_bytes`` of ``volumes``, about which events say that ``title`` has it."""

    title: str
    volumes: Volumes
    data_bytes: Mapping[VolumeId, int]
    _: KW_ONLY
    vm: Vm | None = None
    task: Task | None = None
    #: Name under which its progress outlasts the VRM, without a task; if empty, it doesn't.
    key: str = ""
    #: Volumes that get the data.
    targets: Sequence[VolumeSpec] = ()
    times: int = 1
    kind: str = DUPLICATING
    #: Whether it merges a snapshot, which has no assumed data, and is never given up in a stall.
    is_merge: bool = False
    #: Progress that the task shows at the end.
    last_share: float = 1.0
    #: Returns why no data can flow now, in place of the usual checks; raises if none ever will.
    why_stalled: Callable[[], Awaitable[str]] | None = None

    def by_source(self) -> Counter[str]:
        """Return the bytes to read from each array, or from the disks of each host."""
        found = Counter[str]()
        for volume, spec in self.volumes.items():
            known_bytes = self.data_bytes[volume]
            size_bytes = known_bytes if self.is_merge else timed_bytes(spec, known_bytes)
            found[spec.host or spec.array] += self.times * size_bytes
        return +found


class DataCopying(ArrayCalls[ArrayVolumesStub]):
    """Asks arrays for the data of volumes, waits out all copies, and publishes their progress."""

    def __init__(self, core: Core, arrays: ArrayClient, network: Network) -> None:
        datacenter = core.inventory.datacenter
        super().__init__(network, ArrayVolumesStub, datacenter.renewal_s)
        self._core = core
        self._arrays = arrays
        self._check_s = datacenter.renewal_s
        self._patience_s = PATIENCE_LEASES * datacenter.lease_s
        self._model = DataCopies(move_bytes_s(datacenter))
        self._under_way: dict[CopyJob, list[DataCopy]] = {}
        self._ended_s = -math.inf
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    @property
    def is_busy(self) -> bool:
        return bool(self._under_way)

    @property
    def busy_until_s(self) -> float:
        """The end of the last copy, or the present instant while any is under way."""
        return self._core.clock.now() if self.is_busy else self._ended_s

    def is_running(self, task: Task) -> bool:
        """Return whether ``task`` only waits for the end of its copy."""
        return any(job.task is task and not it[0].is_stalled for job, it in self._under_way.items())

    # --- data

    async def count(
        self, volumes: Volumes, snapshot: int = 0, attempts: int = ATTEMPTS
    ) -> dict[VolumeId, pb.VolumeData]:
        """Return the data of volumes, now or in a snapshot. Raises ``ArrayUnavailable``."""
        found: dict[VolumeId, pb.VolumeData] = {}
        for array in dict.fromkeys(spec.array for spec in volumes.values()):
            ids = [volume for volume, spec in volumes.items() if spec.array == array]
            request = pb.CountDataRequest(volumes=map(_id, ids), snapshot=snapshot)
            call = partial(self._call, array, lambda stub: stub.CountData, request)
            reply: pb.CountDataReply = await self._attempt(call, attempts)
            found.update(zip(ids, reply.volumes, strict=True))
        # Arrays of versions up to 0.6 stored no data for thick volumes.
        for volume in (volume for volume, spec in volumes.items() if not spec.thin):
            found[volume].data_bytes = max(found[volume].data_bytes, volumes[volume].data_bytes)
        return found

    async def data_bytes(self, volumes: Volumes, snapshot: int = 0) -> dict[VolumeId, int]:
        """Return the data that a copy of each volume gets. Raises ``ArrayUnavailable``."""
        return {key: it.data_bytes for key, it in (await self.count(volumes, snapshot)).items()}

    async def set_data(self, volume: VolumeId, array: str, size_bytes: int, image: int = 0) -> None:
        """Give data to a volume, or to a template's ``image`` of it. Raises ``FusionError``."""
        request = pb.SetDataRequest(volume=_id(volume), data_bytes=size_bytes, snapshot=image)
        await self._attempt(partial(self._call, array, lambda stub: stub.SetData, request))

    async def _attempt[Reply](
        self, call: Callable[[], Awaitable[Reply]], attempts: int = ATTEMPTS
    ) -> Reply:
        clock = self._core.clock
        return await repeat_while_silent(call, attempts, clock=clock, gap_s=self._check_s)

    # --- time

    async def copy(self, job: CopyJob) -> None:
        """Return once the rest of the data is copied. Raises ``Refused`` if that is given up."""
        sizes, store = job.by_source(), self._core.store
        if not sizes:
            return
        name = job.task.id if job.task else job.key
        key = name and f"copied {name}"
        left = 1.0 - (store.counter(key) if key else 0) / 100
        copies = [DataCopy(source, size * left, is_stalled=True) for source, size in sizes.items()]
        self._announce(job, copies)
        self._under_way[job] = copies
        self._model.copies += copies
        try:
            await self._follow(job, sizes, key)
        except FusionError:
            store.delete_counter(key)
            raise
        finally:
            self._ended_s = self._core.clock.now()
            self._model.advance(self._ended_s)
            for copy in self._under_way.pop(job):
                self._model.copies.remove(copy)
        store.delete_counter(key)

    async def merge(
        self, title: str, volumes: Volumes, snapshot: int, task: Task, vm: Vm | None
    ) -> None:
        """Return once the growth of a snapshot is merged, or is lost. Waits for silent arrays."""
        while True:
            try:
                found = await self.count(volumes, snapshot, attempts=1)
                break
            except FusionError:
                arrays = " or ".join(dict.fromkeys(spec.array for spec in volumes.values()))
                self._core.tasks.set_wait_reason(task, f"waiting for storage {arrays}")
                await self._core.clock.sleep(self._check_s)
        sizes = {volume: it.merge_bytes for volume, it in found.items()}
        with suppress(Refused):
            await self.copy(CopyJob(title, volumes, sizes, vm=vm, task=task, is_merge=True))

    async def _follow(self, job: CopyJob, sizes: Mapping[str, int], key: str) -> None:
        core, clock, copies = self._core, self._core.clock, self._under_way[job]
        why_stalled = job.why_stalled or partial(self.why_stalled, job)
        stalled_s = math.inf
        while True:
            asked_s = clock.now()
            why = await why_stalled()
            self._model.advance(clock.now())
            for copy in copies:
                copy.is_stalled = bool(why)
            stalled_s = min(stalled_s, asked_s) if why else math.inf
            if clock.now() - stalled_s >= self._patience_s and not job.is_merge:
                raise Refused(why)
            done = min(1.0 - max(it.left_bytes / sizes[it.source] for it in copies), 0.99)
            if key and int(100 * done) > core.store.counter(key):
                core.store.set_counter(key, int(100 * done))
            if job.task is not None:
                core.tasks.set_wait_reason(job.task, why and f"waiting: {why}")
                core.tasks.raise_progress(job.task, done * job.last_share)
            if max(map(self._model.ends_s, copies)) - clock.now() <= ROUNDING_S:
                return
            ends_s = self._next_end_s(copies)
            await clock.sleep(max(min(ends_s, asked_s + self._check_s) - clock.now(), 0.0))

    def _next_end_s(self, copies: Iterable[DataCopy]) -> float:
        """Return when the first of ``copies`` ends, which changes the rates of others."""
        ends_s = (self._model.ends_s(it) for it in copies if it.left_bytes >= 1)
        return min(ends_s, default=self._core.clock.now() + ROUNDING_S)

    async def why_stalled(self, job: CopyJob) -> str:
        """Return why no data can flow now; else empty. Raises ``Refused`` if none ever will."""
        try:
            self.check_served(job.volumes, [spec.datastore for spec in job.targets])
            for array in dict.fromkeys(it.array for it in (*job.volumes.values(), *job.targets)):
                await self._arrays.datastores(array)
        except ArrayUnavailable as silence:
            return str(silence)
        return ""

    def check_served(self, volumes: Volumes, datastores: Iterable[str]) -> None:
        """Check that disks of hosts serve both ends of a copy. A stall or a block may pass."""
        pools = self._core.pools
        conditions = pools.volume_conditions()
        for volume, spec in volumes.items():
            if condition := conditions.get((spec.array, str(volume))):
                error = Refused if condition == Condition.LOST else ArrayUnavailable
                raise error(f"{volume} on datastore {spec.datastore} is {condition}")
        for datastore in datastores:
            if not pools.is_served(datastore):
                raise ArrayUnavailable(f"datastore {datastore} is stalled or blocked")

    def _announce(self, job: CopyJob, copies: list[DataCopy]) -> None:
        sizes = [round(copy.left_bytes) for copy in copies]
        least_s = math.ceil(max(sizes) / self._model.bytes_s)
        text = (
            f"{job.title} has {format_size(sum(sizes))} to {'merge' if job.is_merge else 'copy'}, "
            f"which will take at least {format_duration(least_s)}"
        )
        emit = partial(self._core.events.emit_about, job.vm, Severity.INFO, task=job.task)
        emit(job.kind, text)
        if not job.is_merge and any(spec.assumed_bytes for spec in job.volumes.values()):
            emit(ASSUMED_DATA, f"{job.title} counts as half full: its datastore has no 'used'")

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        for job, copies in self._under_way.items():
            if not copies[0].is_stalled:
                ends_in_s = self._next_end_s(copies) - self._core.clock.now()
                conditions.expect("a volume is being copied", ends_in_s, *filter(None, [job.task]))


def _id(volume_id: VolumeId) -> pb.VolumeId:
    return pb.VolumeId(number=volume_id.number, index=volume_id.place)
