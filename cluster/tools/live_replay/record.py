"""Record of a live datacenter: what happened there, as a request for a simulated run."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

from cluster.live.network.run_files import GATHERED, absent_stores
from cluster.live.run.ending import end_of
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.launch_record import launch_record
from cluster.live.run.machines import machines_of
from cluster.live.run.saved_datacenter import file_of, load_datacenter
from cluster.roles.vrm.request_log import log as request_log
from cluster.roles.vrm.request_log.log import AcceptedRequest
from cluster.roles.vrm.tasks import store as vrm_store
from cluster.rpc.v1 import common_pb2
from cluster.runtime.policies.files import receive_stored
from cluster.runtime.policies.loading import all_sources
from cluster.simulated.runs.changes import AddedFault, FollowedChoices, in_order
from cluster.simulated.runs.manifest import Manifest
from cluster.simulated.runs.provenance import current_origin, inputs_of
from cluster.simulated.runs.run import RunRequest
from cluster.tools.live_replay.choices import read_choices
from cluster.tools.live_replay.losses import HostEvent, Losses
from cluster.tools.live_replay.nodes import latest_node
from cluster.tools.live_replay.requests import Translation
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, Refused
from fusion.hosts.changes import as_launched
from fusion.policy.recorded_hosts import ChosenHost
from fusion.programs.notes import as_recorded
from fusion.spec import Datacenter
from fusion.units import format_count
from fusion.vms.states import vm_id


@dataclass(frozen=True, slots=True)
class LivePlace:
    """State that an operator wants for a VM, and its host; empty if it is on none."""

    wanted: str
    host: str


class LastTask(NamedTuple):
    """The last task of a VM in the live datacenter."""

    kind: str
    started_s: float


@dataclass(frozen=True, slots=True)
class VrmRecord:
    """Parts of the VRM's store at the end. ``statuses`` are those of tasks, by their numbers, and
    ``names`` those of VMs, by their identities.
    """

    events: Sequence[HostEvent]
    places: Mapping[str, LivePlace]
    names: Mapping[str, str]
    specs: Mapping[str, common_pb2.VmSpec]
    statuses: Mapping[int, str]
    last_tasks: Mapping[str, LastTask]
    chosen: tuple[ChosenHost, ...]
    log: Sequence[AcceptedRequest]


@dataclass(frozen=True, slots=True)
class LiveRecord:
    """A run that repeats a live datacenter.

    ``places`` and ``last_tasks`` are those of its VMs at the end. ``failed`` has the ids of
    requests whose tasks failed there, and ``missing`` sentences on what the run lacks. ``inputs``
    are files with their hashes, for a manifest.
    """

    request: RunRequest
    places: Mapping[str, LivePlace]
    last_tasks: Mapping[str, LastTask]
    failed: frozenset[str]
    missing: Sequence[str]
    inputs: Sequence[dict[str, str]] = ()

    @property
    def manifest(self) -> Manifest:
        """The record in the form of a simulated run, of which no digest is known."""
        return Manifest(self.request, "", self.request.for_s, current_origin(self.inputs))


def read_live_record(
    folder: Path, until_s: float | None = None, stores: Path | None = None
) -> LiveRecord:
    """Return the record in the ``folder`` of a run: until now if it runs, until its end otherwise.

    ``stores`` is the folder with those of the VRM, if they are not the run's own or gathered ones.
    Raises ``Refused`` where an earlier version launched it, which had no log, and for a resume.
    """
    if origin := launch_record(folder).resumed_from:
        raise Refused(
            f"{folder.name} of {folder.parent.name} was resumed from {origin}; a resumed run "
            "cannot be replayed, because replays start at the launch"
        )
    datacenter = as_recorded(load_datacenter(folder))
    stores = stores or (folder / GATHERED if (folder / GATHERED).is_dir() else folder)
    vrm = _read_vrm(folder.parent.name, stores, paired=datacenter.standby_vrm)
    healed = HealedFaults(folder)
    faults, active = healed.faults(), [each.fault for each in FaultRegistry(folder).faults()]
    if until_s is None:
        until_s = end_of(folder) or _last_s(vrm, [*faults, *active])
    lasting = [replace(fault, lasts_s=2 * until_s) for fault in active]
    record = repetition(datacenter, vrm, [*faults, *lasting], until_s)
    changed = () if receive_stored(folder) else _changed_policies(datacenter, folder)
    absent = [*describe_missing_stores(absent_stores(stores)), *_absent_machines(folder)]
    missing = [*absent, *record.missing, *changed]
    if not healed.complete:
        missing.insert(0, "the oldest faults were deleted to save space")
    inputs = inputs_of(str(file_of(folder)), datacenter, None)
    return replace(record, missing=missing, inputs=inputs)


def repetition(
    datacenter: Datacenter, vrm: VrmRecord, faults: Iterable[Fault], until_s: float
) -> LiveRecord:
    """Return the run that repeats ``datacenter`` up to ``until_s``."""
    translation = Translation(len(datacenter.vms), vrm.names, vrm.specs)
    requests = translation.changes(vrm.log)
    losses = Losses(datacenter, vrm.events, faults, until_s)
    chosen = FollowedChoices(0.0, vrm.chosen)
    changes = in_order([chosen, *requests, *map(AddedFault, losses.faults)])
    missing = [*translation.missing, *losses.unexplained]
    numbers = [entry.number for entry in vrm.log]
    if numbers and min(numbers) > 1:
        first_s = vrm.log[0].at_s
        missing.insert(0, f"requests before {first_s:.1f} s were deleted to save space")
    if numbers and (lost := max(numbers) - min(numbers) + 1 - len(numbers)):
        missing.insert(0, f"{format_count(lost, 'request')} could not be logged")
    return LiveRecord(
        RunRequest(replace(as_launched(datacenter), faults=None), for_s=until_s, changes=changes),
        vrm.places,
        vrm.last_tasks,
        translation.failed(vrm.statuses),
        missing,
    )


def describe_missing_stores(absent: Mapping[str, str]) -> list[str]:
    """Return a sentence for each machine whose stores are missing, with the reason."""
    return [f"one of the VRM's stores is on machine {it}, and {why}" for it, why in absent.items()]


def _absent_machines(folder: Path) -> Iterator[str]:
    """Yield a sentence for each time in which a machine did not answer, which no fault caused."""
    machines = machines_of(folder)
    for machine, from_s, until_s in machines.silences if machines else ():
        end = "on" if until_s is None else f"to {until_s:.1f} s"
        yield (
            f"machine {machine} was not responding from {from_s:.1f} s {end}; the replay omits this"
        )


def _changed_policies(datacenter: Datacenter, folder: Path) -> Iterator[str]:
    """Yield a sentence for each policy whose file was written after the launch."""
    launched_at = file_of(folder).stat().st_mtime
    for policy in all_sources(datacenter).values():
        if policy.path.stat().st_mtime > launched_at:
            yield (
                f"{policy.path} was changed after the launch, so the replay uses its current "
                "version"
            )


def _read_vrm(name: str, folder: Path, *, paired: bool) -> VrmRecord:
    node = latest_node(folder) if paired else folder
    if node is None or not (node / f"{vrm_store.NAME}.sqlite").exists():
        raise Refused(
            f"the VRM store for {name} is not on this machine, so there is nothing to replay here"
        )
    if paired:
        with closing(_opened(node, vrm_store.NAME)) as store:
            if not store.execute("SELECT 1 FROM sqlite_master WHERE name = 'requests'").fetchall():
                raise Refused(_without_log(name))
            return read_vrm(store, request_log.read_requests(store))
    with closing(_opened(folder, vrm_store.NAME)) as store:
        if not store.execute("SELECT 1 FROM meta WHERE key = 'generation'").fetchall():
            raise Refused(f"the VRM of {name} has not started, so there is nothing to replay")
        if not (folder / f"{request_log.NAME}.sqlite").exists():
            raise Refused(_without_log(name))
        with closing(_opened(folder, request_log.NAME)) as requests:
            return read_vrm(store, request_log.read_requests(requests))


def _without_log(name: str) -> str:
    return (
        f"{name} was launched by a version of fusion that did not log requests, so it cannot be "
        "replayed; relaunch it with this version"
    )


def read_vrm(store: sqlite3.Connection, log: Sequence[AcceptedRequest]) -> VrmRecord:
    """Return what a repetition needs of the VRM's ``store``."""
    select = "SELECT time_s, kind, host FROM events WHERE kind LIKE 'host.%' OR kind LIKE 'vrm.%'"
    events = [HostEvent(*row) for row in store.execute(f"{select} ORDER BY number")]
    vms = store.execute("SELECT number, name, desired, host, spec FROM vms").fetchall()
    tasks = "SELECT entity_name, kind, started_s FROM tasks ORDER BY number"
    return VrmRecord(
        events,
        places={name: LivePlace(desired, host) for _, name, desired, host, _ in vms},
        names={vm_id(number): name for number, name, *_ in vms},
        specs={name: common_pb2.VmSpec.FromString(spec) for _, name, *_, spec in vms},
        statuses=dict(store.execute("SELECT number, status FROM tasks")),
        last_tasks={name: LastTask(*task) for name, *task in store.execute(tasks)},
        chosen=read_choices(store),
        log=log,
    )


def _opened(folder: Path, name: str) -> sqlite3.Connection:
    """Open a store that the VRM may be writing to."""
    file = folder / f"{name}.sqlite"
    try:
        return sqlite3.connect(f"{file.absolute().as_uri()}?mode=ro", uri=True)
    except sqlite3.Error as error:
        raise FusionError(f"{file} cannot be read ({error})") from error


def _last_s(vrm: VrmRecord, faults: Sequence[Fault]) -> float:
    """Return the last recorded instant of a datacenter that was not shut down properly."""
    instants_s = [each.time_s for each in vrm.events] + [each.at_s for each in vrm.log]
    return max((*instants_s, *(fault.at_s for fault in faults)), default=0.0)
