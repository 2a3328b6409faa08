"""VMs that an edit has moved out of a fault, and the faults that follow them."""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import replace

from cluster.files.datacenter.room import foreseen_launch
from cluster.tools.chaos.actions.planned_faults import all_planned_faults
from cluster.tools.chaos.file import Loaded
from cluster.tools.remedies.gatherings import takes_rack
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.spec import Experiment, PlannedFault, Selector
from fusion.spec import Datacenter


class Escapes:
    """Keeps track of the ``decisive`` VMs until each has met the faults that it met in ``run``."""

    def __init__(self, loaded: Loaded, run: Run, decisive: Set[str], edited: Datacenter) -> None:
        self._before = loaded.datacenter
        self._observed = {fault.name: fault for fault in run.faults}
        self._decisive = decisive
        self._edited = edited
        self._host_of = _placement(edited)
        self._rack_of = {host.name: host.rack for host in edited.hosts}
        faults = all_planned_faults(loaded.experiment, loaded.datacenter)
        self._experiment = replace(loaded.experiment, faults=faults, random_faults=False)
        #: VMs that each fault has yet to affect.
        self._escaped = {it.name: [vm for vm in it.vms if vm in decisive] for it in run.faults}

    @property
    def vms(self) -> list[str]:
        return sorted({vm for vms in self._escaped.values() for vm in vms})

    def record_run(self, run: Run) -> None:
        for fault in run.faults:
            escaped = self._escaped.get(fault.name, ())
            self._escaped[fault.name] = [vm for vm in escaped if vm not in fault.vms]

    def objections(self, run: Run) -> Iterator[str]:
        """Yield clauses on escapes that no fault can follow."""
        old_host_of = _placement(self._before)
        affected = {name for it in self._observed.values() for name in (*it.vms, *it.targets)}
        # These suffered where they were without being on a target, as behind a switch.
        beside = self._decisive - affected
        if moved := sorted(vm for vm in beside if old_host_of.get(vm) != self._host_of.get(vm)):
            yield f"it moves {some_of(moved)} out of the fault's reach, so it can't be tested"
        hosts = self._rack_of.keys()
        added = hosts - {host.name for host in self._before.hosts}
        for fault in run.faults:
            if not hosts.isdisjoint(fault.peers) and added - {*fault.targets, *fault.peers}:
                yield f"the fault {fault.name} doesn't affect the new host's links"
        if lucky := list(self._with_lucky_standby(run)):
            yield f"nothing keeps the standby of {some_of(lucky)} off the other targets"

    def _with_lucky_standby(self, run: Run) -> Iterator[str]:
        """Yield the newly protected VMs whose standby might as well have been on a target."""
        launch = foreseen_launch(self._edited)
        unprotected = {it.spec.name for it in self._before.vms if it.spec.fault_tolerance is None}
        cluster_of = {host.name: host.cluster for host in self._edited.hosts}
        for vm, row in launch.standbys.row_of.items():
            if vm not in unprotected or vm not in self._decisive:
                continue
            standby = launch.hosts.names[row]
            hosts = {host for host, cluster in cluster_of.items() if cluster == cluster_of[standby]}
            faults = [fault for fault in run.faults if not hosts.isdisjoint(fault.targets)]
            taken = {host for fault in faults for host in fault.targets if host in hosts}
            racks = {self._rack_of[host] for host in taken}
            # A standby is never on the host of its VM, and in another rack if possible.
            take_only_its_host = all(len(it.targets) == 1 and vm in it.vms for it in faults)
            take_only_its_rack = len(racks) == 1 and self._rack_of[standby] not in racks
            if len(taken) > 1 and not (take_only_its_host or take_only_its_rack):
                yield vm

    def follow_vms(self) -> Experiment | None:
        """Return the experiment with faults of the same size on escaped VMs; None if impossible."""
        faults = tuple(map(self._redirected, self._experiment.faults))
        if faults == self._experiment.faults:
            return None
        self._experiment = replace(self._experiment, faults=faults)
        return self._experiment

    def _redirected(self, fault: PlannedFault) -> PlannedFault:
        escaped = self._escaped.get(fault.name)
        if not escaped:
            return fault
        observed = self._observed[fault.name]
        hosts = self._rack_of.keys()
        has_fixed_sides = fault.peers is not None and not hosts.isdisjoint(observed.peers)
        if has_fixed_sides or not hosts >= set(observed.targets) or escaped[0] not in self._host_of:
            return fault
        if takes_rack(observed, self._before):
            return replace(fault, targets=Selector(rack=self._rack_of[self._host_of[escaped[0]]]))
        if len(observed.targets) == 1:
            return replace(fault, targets=Selector(host_of=escaped[0]))
        # The worst case takes as many decisive VMs at once as it can.
        vms = (*escaped, *(vm for vm in observed.vms if vm in self._decisive))
        wanted = (*(self._host_of[vm] for vm in vms if vm in self._host_of), *observed.targets)
        names = tuple(dict.fromkeys(wanted))[: len(observed.targets)]
        return replace(fault, targets=Selector(names=names))


def _placement(datacenter: Datacenter) -> dict[str, str]:
    launch = foreseen_launch(datacenter)
    return {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}
