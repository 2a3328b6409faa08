"""Everything that can fail in a datacenter, one at a time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import starmap

from fusion.base.names import some_of
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind as Kind
from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.parameters import DatastoreFill, LinkCut, Parameters, WrongVlan
from fusion.chaos.faults.racks import crashes_in
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.unexpected_reach import further_hosts
from fusion.hosts.chassis import sharing_of
from fusion.settings.platforms import NO_PLATFORM
from fusion.settings.services import ServiceSpec
from fusion.spec import Datacenter

#: Role of the network over which hosts reach each other and the VRM.
NETWORK = "management network"

#: Role of the whole datacenter, in a power cut.
SITE = "site"

#: Role of all disks of one host.
DISKS = "disks of host"

#: What an isolated host has lost. Storage has a network of its own; a host without it is dead.
_PLANES = ("management", "migration", "service")

#: Mistakes of operators with the ports of a VM.
_MISTAKES = {
    Kind.CLOSED_PORT: "has its port closed by mistake",
    Kind.WRONG_VLAN: "gets a wrong VLAN",
    Kind.BLOCKED_CLIENTS: "refuses its clients",
}
_DEATHS = (Kind.HOST_CRASH, Kind.ARRAY_CRASH, Kind.ARRAY_NODE_CRASH, Kind.VRM_CRASH, Kind.DISK_LOSS)
_OF_HARDWARE = (Kind.HOST_CRASH, Kind.SWITCH_DOWN, Kind.ARRAY_CRASH, Kind.ARRAY_NODE_CRASH)


@dataclass(frozen=True, slots=True)
class Part:
    """A part of the datacenter, such as ``host cna-01`` or ``VRM``."""

    role: str
    name: str = ""

    def __str__(self) -> str:
        return f"{self.role} {self.name}".rstrip()


@dataclass(frozen=True, slots=True)
class Failure:
    """Something that can happen to a part, with the fault that brings it about."""

    part: Part
    words: str
    kind: Kind
    targets: Selector
    parameters: Parameters = None
    peers: Selector | None = None  # other ends of links; None: all but the targets
    further_hosts: tuple[str, ...] = ()  # affected because they share a process with the part
    arrays: tuple[Failure, ...] = ()  # deaths of the arrays and array nodes in a rack

    def __str__(self) -> str:
        further = f" (with {some_of(self.further_hosts)})" if self.further_hosts else ""
        return f"{self.part} {self.words}{further}"

    @property
    def deadly(self) -> bool:
        """Whether the part stops. Only such failures are combined: hangs and isolation of a host
        have the effect of its death.
        """
        return self.kind in _DEATHS

    @property
    def is_of_hardware(self) -> bool:
        """Whether a host, a rack, a switch or an array dies. A quick survey tries only these."""
        return self.kind in _OF_HARDWARE

    @property
    def is_power_cut(self) -> bool:
        """Whether everything stops. Then only what does not return by itself is a weakness."""
        return self.kind is Kind.SITE_LOSS

    @property
    def cuts_storage(self) -> bool:
        return isinstance(self.parameters, LinkCut) and self.parameters.planes == ("storage",)

    def planned(self, at_s: float, lasts_s: float) -> PlannedFault:
        """Return the fault for an experiment in which it lasts ``lasts_s``."""
        name = f"{self.part} {self.words} at {at_s:g}".replace(" ", "-")
        lasts_s = lasts_s if self.kind.spec.has_duration else 0.0
        return PlannedFault(
            name, self.kind, at_s, lasts_s, self.targets, self.peers, self.parameters
        )


def failures_of(datacenter: Datacenter, services: tuple[ServiceSpec, ...]) -> Iterator[Failure]:
    """Yield every single failure that is possible, deaths first."""
    yield from _deaths(datacenter)
    site = datacenter.name
    yield Failure(Part(SITE, site), "loses power", Kind.SITE_LOSS, Selector(names=(site,)))
    if datacenter.platform != NO_PLATFORM or any(
        each.quorum or each.isolation_delay_s is not None for each in datacenter.clusters
    ):
        cut, hosts = LinkCut(planes=("management",)), Selector(role="host")
        yield Failure(Part(NETWORK), "is down", Kind.PARTITION, hosts, cut, Selector(names=("*",)))
    sharing = sharing_of(datacenter)
    for host in datacenter.hosts:
        part, one = Part("host", host.name), Selector(names=(host.name,))
        further = tuple(name for name in sharing.get(host.name, ()) if name != host.name)
        yield Failure(part, "hangs", Kind.HOST_HANG, one, further_hosts=further)
        yield Failure(
            part, "is isolated", Kind.PARTITION, one, LinkCut(planes=_PLANES), further_hosts=further
        )
        if not all(array.local for array in datacenter.arrays):
            cut = LinkCut(planes=("storage",))
            yield Failure(part, "loses storage", Kind.PARTITION, one, cut, further_hosts=further)
    for array in datacenter.arrays:
        for datastore in array.datastores:
            part, one = Part("datastore", datastore.name), Selector(names=(datastore.name,))
            yield Failure(part, "is full", Kind.FULL_DATASTORE, one, DatastoreFill(percent=100.0))
    vms = dict.fromkeys(vm for service in services for vm in service.vms)
    for vm in vms:
        yield Failure(Part("VM", vm), "hangs", Kind.GUEST_HANG, Selector(names=(vm,)))
    parties = Parties.of(datacenter)
    for uplink in parties.names[PartyRole.UPLINK]:
        yield _of_wiring(Part("uplink", uplink), Kind.UPLINK_DOWN, datacenter)
    for switch in parties.names[PartyRole.PHYSICAL_SWITCH]:
        yield _of_wiring(Part("switch", switch), Kind.SWITCH_DOWN, datacenter)
    for kind, words in _MISTAKES.items() if parties.switched else ():
        parameters = WrongVlan() if kind is Kind.WRONG_VLAN else None
        for vm in vms:
            yield Failure(Part("VM", vm), words, kind, Selector(names=(vm,)), parameters)


def surveyed_failures(datacenter: Datacenter, *, is_quick: bool) -> list[Failure]:
    """Return the single failures of a survey."""
    failures = failures_of(datacenter, datacenter.services)
    return [failure for failure in failures if failure.is_of_hardware or not is_quick]


def _of_wiring(part: Part, kind: Kind, datacenter: Datacenter) -> Failure:
    """Return the failure of an uplink or a switch, which can cut off whole processes."""
    failure = Failure(part, "fails", kind, Selector(names=(part.name,)))
    if datacenter.hosts_per_actor == 1:
        return failure
    fault = Fault(kind, 0.0, 0.0, (part.name,))
    return replace(failure, further_hosts=further_hosts(fault, datacenter))


def host_death(host: str) -> Failure:
    return Failure(Part("host", host), "dies", Kind.HOST_CRASH, Selector(names=(host,)))


def _array_death(kind: Kind, name: str) -> Failure:
    role = "array" if kind is Kind.ARRAY_CRASH else "array node"
    return Failure(Part(role, name), "dies", kind, Selector(names=(name,)))


def with_arrays(failures: Iterable[Failure]) -> list[Failure]:
    """Return ``failures``, and the deaths of the arrays in the racks among them."""
    return [each for failure in failures for each in (failure, *failure.arrays)]


def _deaths(datacenter: Datacenter) -> Iterator[Failure]:
    for host in datacenter.hosts:
        yield host_death(host.name)
    for rack in dict.fromkeys(host.rack for host in datacenter.hosts):
        arrays = tuple(starmap(_array_death, crashes_in(rack, datacenter.arrays)))
        part, whole = Part("rack", rack), Selector(rack=rack)
        yield Failure(part, "loses power", Kind.HOST_CRASH, whole, arrays=arrays)
    for array in datacenter.arrays:
        for node in array.nodes:
            yield _array_death(Kind.ARRAY_NODE_CRASH, node)
        if not (array.standby or array.on_hosts):
            yield _array_death(Kind.ARRAY_CRASH, array.name)
    yield Failure(Part("VRM"), "dies", Kind.VRM_CRASH, Selector(role="vrm"))
    for name in datacenter.hosts_with_disks if has_disk_losses(datacenter) else ():
        yield Failure(Part(DISKS, name), "are lost", Kind.DISK_LOSS, Selector(names=(name,)))


def has_power_cuts(datacenter: Datacenter) -> bool:
    """Return whether power cuts count for the yearly figures. Only the file can give a rate."""
    return datacenter.failure_rates is not None and Kind.SITE_LOSS in datacenter.failure_rates.kinds


def has_disk_losses(datacenter: Datacenter) -> bool:
    """Return whether hosts lose their disks. No default rate is known, so the file decides."""
    return datacenter.failure_rates is not None and Kind.DISK_LOSS in datacenter.failure_rates.kinds
