"""Result of a relocation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fusion.base.shared_reasons import SharedReason
from fusion.spec import Datacenter
from fusion.storage.datastores import DatastoreUse
from fusion.studies.filling import Share
from fusion.studies.growth import FullWhen
from fusion.studies.relocation.waves import Wave
from fusion.studies.tolerance import Obstacle


@dataclass(frozen=True, slots=True)
class Filled:
    """Cluster with all VMs that have moved there up to a wave, and those that were there before.

    ``cpu_load`` is the share of the processors that VMs demand in their busiest half hour, and
    ``memory_load`` that of the memory. ``loss`` is what VMs need of the other hosts if the worst
    one fails; the cluster ``survives`` that unless there is an ``obstacle``. ``pools`` has a
    clause for each of its pools that is in trouble then.
    """

    cluster: str
    vms: int
    cpu_load: float
    memory_load: float
    loss: Share
    survives: bool
    obstacle: Obstacle | None = None
    pools: tuple[str, ...] = ()
    has_local_volumes: bool = False  # of running VMs; only the JSON of a move has it


@dataclass(frozen=True, slots=True)
class Destination:
    """Cluster to which the VMs of ``sources`` move, as it is after the last wave.

    ``arriving`` VMs are to run there, of which ``left_out`` find no host, some of them because they
    are ``too_large`` for all. ``limit`` is the resource of which they need most. All others would
    fit with ``more_hosts`` like the host ``like``, and any host could fail with
    ``more_with_a_spare``; None if no number of hosts is known to be enough.

    At least ``tolerated_hosts`` of its hosts may fail at once. ``any_rack_may_fail`` is None if
    there is one rack only; ``fatal_racks`` are those that must not fail.
    """

    filled: Filled
    sources: tuple[str, ...]
    hosts: int
    arriving: int
    left_out: int
    too_large: int
    limit: str
    like: str
    more_hosts: int | None
    more_with_a_spare: int | None
    tolerated_hosts: int
    any_rack_may_fail: bool | None
    fatal_racks: Mapping[str, Obstacle]


@dataclass(frozen=True, slots=True)
class MovedVm:
    """VM ``vm`` of the cluster ``source`` with its ``wave``, and its new cluster, name and host.

    A VM that is off or does not fit has no host.
    """

    vm: str
    source: str
    wave: str
    memory_bytes: int
    cluster: str
    name: str
    host: str


@dataclass(frozen=True, slots=True)
class WaveStep:
    """Wave, and the clusters that get VMs in it, as they are afterwards. By then, all VMs have left
    ``free_hosts`` of the present hosts.
    """

    wave: Wave
    clusters: tuple[Filled, ...]
    free_hosts: int


@dataclass(frozen=True, slots=True)
class Remarks:
    """Further facts that a planner has to know: numbers of VMs.

    ``restarting`` VMs cannot migrate while they run, since their new hosts lack instructions of
    their processors. ``slower`` ones are at times busier than the new cores are fast. ``bound``
    ones are tied to present hosts, ``renamed`` ones have names that are taken, and those that are
    ``off`` need nothing but space for their disks. ``networks`` are missing there.
    """

    restarting: int
    slower: int
    bound: int
    renamed: int
    off: int
    networks: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Relocation:
    """Move of an estate to another datacenter.

    ``datacenter`` is the other one with all VMs that fit, on the hosts that were found for them.
    ``left_out`` are VMs that do not fit, by their present names, and ``without_room`` those there
    that have no host even without the move. ``datastores`` are those there with all volumes, the
    fullest first. ``missing_copies`` is a clause on the copies that find no room. ``full_when`` is
    known if a growth was given.
    """

    datacenter: Datacenter
    destinations: tuple[Destination, ...]
    steps: tuple[WaveStep, ...]
    vms: tuple[MovedVm, ...]
    left_out: tuple[SharedReason, ...]
    without_room: tuple[SharedReason, ...]
    remarks: Remarks
    datastores: tuple[DatastoreUse, ...]
    missing_copies: str
    full_when: tuple[FullWhen, ...] | None = None

    @property
    def fits(self) -> bool:
        """Whether all VMs fit."""
        return not self.left_out

    @property
    def survives(self) -> bool:
        """Whether all VMs fit also if any one host fails."""
        return self.fits and all(each.filled.survives for each in self.destinations)
