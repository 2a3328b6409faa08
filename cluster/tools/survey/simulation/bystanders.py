"""Requests to VMs that a case does not concern: their outcome is sure, so they are not sent.

A trial affects a few hosts, and most of its messages are requests to the VMs of all others. Only
the time without answers counts for a service, not the latency of an answer that comes in time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from cluster.roles.vm_locations import VmLocation
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.simulated.steady_periods import busy_arrays
from cluster.tools.survey.analysis.failures import Failure, with_arrays
from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.analysis.side_effects import affected_hosts, also_concerned, may_swap
from fusion.chaos.experiment.shortcut_errors import PROMPT
from fusion.chaos.faults.kinds import FailureMode, PartyRole
from fusion.spec import ClientSpec, Datacenter
from fusion.storage.controllers import hosts_served_by
from fusion.vms.guest.client_log import RequestOutcome


class Bystanders:
    """Decides the requests in a trial of ``case`` whose outcome is sure.

    VMs and hosts that a failure affects are no bystanders, from the beginning, so that their times
    and entries are those of an exact trial. If it is ``rough``, which is for deaths only, the
    VMs of hosts and arrays that die are elided too whenever they answer, and requests to those of a
    dead array count as failed. That can shift an outage by one request.

    A VM is *prompt* if nothing in the case can delay its guest or its arrays. It is a *bystander*
    if its host and its pools are safe as well, so every bystander is prompt. Both sets are fixed
    before the trial; the state of the guest is checked at each request.
    """

    elides_failures = True

    def __init__(
        self, world: SimulatedWorld, case: Case, placement: Mapping[str, str], *, rough: bool
    ) -> None:
        self.rough = rough
        self._world = world
        datacenter = world.datacenter
        failures = with_arrays(failure for _, failure in case.failures)
        affected = _hosts_affected_by(datacenter, failures)
        #: Arrays that die during the trial.
        self._dying = {
            each.part.name
            for each in failures
            if each.kind.spec.causes(FailureMode.CRASH, PartyRole.ARRAY)
        }
        #: Hosts whose VMs are no bystanders.
        self._hosts = also_concerned(datacenter, affected)
        if rough:
            exact = [each for each in failures if each.kind.spec.targets_only(PartyRole.ARRAY_NODE)]
        else:
            exact = failures
            self._hosts = self._hosts | affected
        of_links = [each for each in exact if each.part.role in ("uplink", "switch")]
        #: Hosts whose ports may lose or regain their uplinks at any time.
        self._unsteady = _hosts_affected_by(datacenter, of_links)
        #: Arrays of each VM, by its name.
        self._used = _arrays_by_vm(datacenter)
        #: VMs that are not affected themselves, and whose arrays serve at once if they serve at
        #: all.
        self._prompt = self._prompt_vms(exact, affected)
        stalling = _arrays_that_may_stall(datacenter, exact, affected | self._hosts)
        #: Arrays of each bystander, by its name. The first one has its ledger.
        self._arrays = self._bystanders(placement, stalling)

    def _prompt_vms(self, failures: Sequence[Failure], affected: set[str]) -> set[str]:
        datacenter = self._world.datacenter
        slow_arrays = _slow_arrays(datacenter, failures, affected)
        on_fast_arrays = {vm for vm, own in self._used.items() if slow_arrays.isdisjoint(own)}
        return on_fast_arrays - _affected_vms(datacenter, failures) - set(datacenter.manager.vms)

    def _bystanders(
        self, placement: Mapping[str, str], stalling_arrays: set[str]
    ) -> dict[str, tuple[str, ...]]:
        """Return the arrays of each bystander, in the order of its volumes."""
        found = {}
        for planned in self._world.datacenter.vms:
            vm = planned.spec
            has_safe_host = placement.get(vm.name) not in self._hosts
            has_safe_arrays = stalling_arrays.isdisjoint(self._used[vm.name])
            if vm.volumes and vm.name in self._prompt and has_safe_host and has_safe_arrays:
                found[vm.name] = tuple(volume.array for volume in vm.volumes)
        return found

    def outcome(self, client: ClientSpec, location: VmLocation) -> RequestOutcome | None:
        """Return the outcome of a request of ``client``; ``None`` if it has to be sent."""
        arrays = self._arrays.get(client.vm)
        if arrays is None:
            return None
        if self.is_dead(arrays[0]):
            return RequestOutcome.UNAVAILABLE
        is_sure = location.host not in self._hosts and self.is_prompt(client, location)
        return RequestOutcome.ANSWERED if is_sure else None

    def is_prompt(self, client: ClientSpec, location: VmLocation) -> bool:
        """Return whether any VM answers in time, if its links, its process and its pools work."""
        if client.vm not in self._prompt or location.host in self._unsteady:
            return False
        if self._dying and any(map(self.is_dead, self._used[client.vm])):
            return False
        agent = self._world.agent(location.host)
        return agent is not None and agent.guest_service.is_prompt(
            location.vm_number, location.epoch, client.port, PROMPT * client.time_limit_s
        )

    def is_dead(self, array: str) -> bool:
        """Return whether ``array`` has died, and no standby takes over."""
        return array in self._dying and self._world.array_process(array) is None


def _hosts_affected_by(datacenter: Datacenter, failures: Sequence[Failure]) -> set[str]:
    return {host for failure in failures for host in affected_hosts(datacenter, failure)}


def _arrays_by_vm(datacenter: Datacenter) -> dict[str, set[str]]:
    return {vm.spec.name: datacenter.arrays_of(vm.spec) for vm in datacenter.vms}


def _full_datastores(failures: Sequence[Failure]) -> set[str]:
    return {failure.part.name for failure in failures if failure.part.role == "datastore"}


def _affected_vms(datacenter: Datacenter, failures: Sequence[Failure]) -> set[str]:
    """Return the VMs that fail themselves, and those with a volume on a datastore that fills up."""
    affected = {failure.part.name for failure in failures if failure.part.role == "VM"}
    full = _full_datastores(failures)
    for vm in datacenter.vms:
        if any(volume.datastore in full for volume in datacenter.volumes_of(vm.spec)):
            affected.add(vm.spec.name)
    return affected


def _slow_arrays(
    datacenter: Datacenter, failures: Sequence[Failure], affected: set[str]
) -> set[str]:
    """Return the arrays that may delay answers: failed ones and busy ones.

    Any array may be busy if VMs swap after the loss of the ``affected`` hosts.
    """
    slow = {array for failure in failures for array in _arrays_of(datacenter, failure)}
    slow.update(busy_arrays(datacenter))
    if may_swap(datacenter, affected):
        slow.update(array.name for array in datacenter.arrays)
    return slow


def _arrays_that_may_stall(
    datacenter: Datacenter, failures: Sequence[Failure], hosts: set[str]
) -> set[str]:
    """Return the pools with disks on ``hosts``, and the arrays with a datastore that fills up."""
    vms = (failure.part.name for failure in failures if failure.part.role == "VM")
    hosts = hosts.union(*(hosts_served_by(datacenter, vm) for vm in vms))
    stalling = {name for name, pool in datacenter.pools.items() if hosts.intersection(pool.hosts)}
    full = _full_datastores(failures)
    for array in datacenter.arrays:
        if any(datastore.name in full for datastore in array.datastores):
            stalling.add(array.name)
    return stalling


def _arrays_of(datacenter: Datacenter, failure: Failure) -> Iterator[str]:
    """Yield the arrays that ``failure`` affects."""
    for array in datacenter.arrays:
        names = {"array": (array.name,), "array node": array.nodes}
        if failure.is_power_cut or failure.part.name in names.get(failure.part.role, ()):
            yield array.name
