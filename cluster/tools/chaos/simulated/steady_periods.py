"""Steady periods of a run, in which the outcomes of requests are known without sending them.

Most of a run is a wait for a lease, a boot or a repair. Hosts, arrays and the VRM run through it
as ever. A client rests only while the world shows why its next request would end like its last one:
that nothing has changed for a while is no proof.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Protocol

from cluster.roles.vm_locations import VmLocation
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.simulated.world.fingerprints import fingerprint_of_faults, fingerprint_of_records
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.experiment.shortcut_errors import PROMPT
from fusion.spec import ClientSpec, Datacenter
from fusion.storage.busy_arrays import loaded_arrays
from fusion.vms.guest.client_log import RequestOutcome

#: Time before and after a change of faults in which clients send, since a request that is under way
#: then decides when an outage begins or ends.
AWAKE_S = 2.0


class KnownOutcomes(Protocol):
    """Knowledge from before a run about the VMs that its faults can concern."""

    #: Whether clients may leave their usual instants, which can shift an outage by one request.
    rough: bool
    #: Whether requests that are sure to fail may be elided, too.
    elides_failures: bool

    def outcome(self, client: ClientSpec, location: VmLocation) -> RequestOutcome | None:
        """Return the outcome of a request at any time; ``None`` if it depends on the period."""

    def is_prompt(self, client: ClientSpec, location: VmLocation) -> bool:
        """Return whether a VM answers in time, if its links, its process and its pools work."""

    def is_dead(self, array: str) -> bool:
        """Return whether ``array`` has died, and no standby takes over."""


class SteadyOutcomes:
    """Decides the requests with ``known`` outcomes, and in steady periods all others.

    ``expects_change`` returns whether a fault begins or ends within ``AWAKE_S``.
    """

    def __init__(
        self, world: SimulatedWorld, known: KnownOutcomes, expects_change: Callable[[], bool]
    ) -> None:
        self.rough = known.rough
        self._world = world
        self._known = known
        self._expects_change = expects_change
        #: Array of the ledger of each VM that cannot return amid a request, on a standby or by a
        #: short boot.
        self._ledger_arrays = {
            vm.name: vm.volumes[0].array
            for vm in (planned.spec for planned in world.datacenter.vms)
            if vm.volumes and vm.fault_tolerance is None and vm.boot_s >= AWAKE_S
        }
        #: Whether no fault or pool has changed within ``AWAKE_S``, or is about to.
        self._is_steady = False
        #: Last result of ``fingerprint_of_faults``. The next three fields were set when it changed.
        self._faults: object = None
        self._changed_s = -math.inf
        self._badly_linked: set[str] = set()  # ends of faulty links that requests use
        self._unserved: set[int] = set()  # VMs of which a pool does not serve a volume
        #: Last result of ``fingerprint_of_records``, for which ``_recorded`` holds.
        self._records: object = None
        self._recorded: dict[int, tuple[str, int]] = {}  # host and epoch of each VM

    def read_fingerprint(self, host: str) -> object:
        """Update whether the period is steady; return a fingerprint as ``SureOutcomes`` asks."""
        world = self._world
        if (faults := fingerprint_of_faults(world)) != self._faults:
            self._note_faults(faults)
        if (records := fingerprint_of_records(world)) != self._records:
            vms = world.vrm_facts.vms() if world.vrm_facts is not None else ()
            self._records, self._recorded = records, {it.number: (it.host, it.epoch) for it in vms}
        self._is_steady = (
            world.loop.now_s >= self._changed_s + AWAKE_S
            and not self._expects_change()
            and not any(each.is_due(AWAKE_S) for each in world.storage.living_pools())
        )
        if not host:
            return object()
        agent = world.agent(host)
        guests = agent and not self._hangs(host) and agent.guest_service.read_fingerprint()
        return self._is_steady, self._faults, self._records, guests

    def _note_faults(self, fingerprint: object) -> None:
        world = self._world
        self._faults, self._changed_s = fingerprint, world.loop.now_s
        links = (*world.wires.faulty(Plane.SERVICE), *world.wires.faulty(Plane.STORAGE))
        servers = {GATEWAY}.union(*((it.name, *it.nodes) for it in world.datacenter.arrays))
        ends = (link.key[:2] for link in links if not servers.isdisjoint(link.key[:2]))
        self._badly_linked = {world.fabric.node_of(name) for both in ends for name in both}
        self._unserved = {vm for it in world.storage.living_pools() for vm, _ in it.unserved}

    def outcome(self, client: ClientSpec, location: VmLocation) -> RequestOutcome | None:
        """Return the outcome of a request of ``client``; ``None`` if it has to be sent."""
        sure = self._known.outcome(client, location) if location.host else None
        if sure is not None or not self._is_steady or location.waits:
            return sure
        if self._recorded.get(location.vm_number) != (location.host, location.epoch):
            return None  # a request that fails makes the gateway learn that
        may_fail = self._known.elides_failures and client.vm in self._ledger_arrays
        if may_fail and self._fails(client.vm, location):
            return RequestOutcome.UNAVAILABLE
        return RequestOutcome.ANSWERED if self._is_answered(client, location) else None

    def _fails(self, vm: str, location: VmLocation) -> bool:
        """Return whether something lasting keeps ``vm`` from answering."""
        world, host, array = self._world, location.host, self._ledger_arrays[vm]
        agent = world.agent(host) if host else None
        if agent is None or self._hangs(host) or world.wires.is_cut(GATEWAY, host, Plane.SERVICE):
            return True
        if agent.guest_service.refuses(location.vm_number):
            return True
        cannot_write = (
            self._known.is_dead(array)
            or world.wires.is_cut(host, array, Plane.STORAGE)
            # A host that returns to its pool ends the wait without notice.
            or (location.vm_number in self._unserved and not self._hosts_return())
        )
        return cannot_write and agent.guest_service.awaits_write(location.vm_number)

    def _is_answered(self, client: ClientSpec, location: VmLocation) -> bool:
        return (
            bool(location.host)
            and location.vm_number not in self._unserved
            and self._world.fabric.node_of(location.host) not in self._badly_linked
            and not self._hangs(location.host)
            and self._known.is_prompt(client, location)
        )

    def _hangs(self, host: str) -> bool:
        process = self._world.supply.process(host)
        return process is not None and process.party.frozen

    def _hosts_return(self) -> bool:
        return any(span.ended_s is not None for span in self._world.faults)


def busy_arrays(datacenter: Datacenter) -> set[str]:
    """Return the arrays on which an entry may have to wait for long."""
    prompt_s = PROMPT * min((client.time_limit_s for client in datacenter.clients), default=0.0)
    slow = {array.name for array in datacenter.arrays if array.service_s > prompt_s}
    return loaded_arrays(datacenter) | slow
