"""The clusters that an experiment needs: those that it asks about, and those that it acts on.

Whatever isn't known to stay within the cells of its targets needs the whole datacenter.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase

from fusion.cells.extraction import only_clusters
from fusion.cells.split import FaultReach, cells_of, joined_by
from fusion.chaos.experiment.asked_vms import asked_vms
from fusion.chaos.experiment.epilogue import longest_epilogue_s
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.rack_faults import with_arrays_of_racks
from fusion.chaos.experiment.selection import Parties, candidates, led_group
from fusion.chaos.experiment.spec import (
    ROLL_HOSTS,
    Condition,
    Experiment,
    ExperimentStep,
    OrderedCommand,
    PlannedFault,
    Selector,
)
from fusion.chaos.faults.kinds import ENDS, Extent, FaultSpec, PartyRole
from fusion.errors import NotFound
from fusion.policy.launch import place_launch
from fusion.spec import Datacenter

#: Commands that act only within the cluster of their target, whatever their options.
LOCAL_COMMANDS = frozenset(
    {
        *("vm stop", "vm reboot", "vm pause", "vm resume", "vm delete", "vm unprotect"),
        *("host on", "host off", "host reboot", "host maintenance enter", "host maintenance exit"),
        ROLL_HOSTS,
    }
)

#: The same, but only without options, which could name hosts or datastores elsewhere.
LOCAL_WITHOUT_OPTIONS = frozenset({"vm start", "vm migrate", "vm protect", "ft switch"})

#: Parties that every part has, and whose link to one host means nothing to other hosts.
_EVERYWHERE = (PartyRole.VRM, PartyRole.GATEWAY, PartyRole.ARBITER)

type Watched = Mapping[PartyRole, Sequence[str]]


class _NeedsWhole(Exception):
    """No part is known to suffice. The message is a clause on the reason."""


def part_for(
    experiment: Experiment, datacenter: Datacenter, watched: Watched | None = None
) -> EstatePart:
    """Return the part of ``datacenter`` in which ``experiment`` has the same result.

    Without conditions, its result is what happens to its targets and to the ``watched`` parties.
    Callers have to watch its runs for the effects in ``spread``.
    """
    if len(datacenter.clusters) < 2:
        return WHOLE
    try:
        return _smallest_part(experiment, datacenter, watched)
    except _NeedsWhole as reason:
        return EstatePart(why_whole=str(reason))


def _smallest_part(
    experiment: Experiment, datacenter: Datacenter, watched: Watched | None
) -> EstatePart:
    if experiment.random_faults:
        raise _NeedsWhole("the faults are random")
    if not experiment.conditions and watched is None:
        raise _NeedsWhole("no condition refers to a service or VM")
    epilogue_s = longest_epilogue_s(experiment, datacenter)
    lasts_s = experiment.settle_s + experiment.duration_s + epilogue_s
    cells = cells_of(datacenter, lasts_s)
    if len(cells) == 1:
        raise _NeedsWhole(f"they are linked by {joined_by(datacenter, lasts_s)}")
    needs = _Needs(datacenter, FaultReach(datacenter, cells))
    for condition in (*experiment.conditions, *experiment.aborts):
        needs.add_condition(condition)
    for role, names in (watched or {}).items():
        needs.add_cells(role, names)
    for fault in with_arrays_of_racks(experiment.faults, datacenter):
        needs.add_fault(fault)
    for order in experiment.orders:
        needs.add_order(order)
    part = needs.part()
    if not part.left_out:
        raise _NeedsWhole("the experiment involves all of them")
    extracted = only_clusters(datacenter, part.clusters, part.arrays)
    needs.check_selectors(extracted)
    if _is_sure_to_hit_manager(experiment, extracted):
        raise _NeedsWhole("the experiment hits a VRM VM (vrm.vms)")
    return part


class _Needs:
    """Collects the clusters and arrays that an experiment needs. Raises ``_NeedsWhole``."""

    def __init__(self, datacenter: Datacenter, reach: FaultReach) -> None:
        self._datacenter = datacenter
        self._reach = reach
        self._parties = reach.parties
        self._clusters: set[str] = set()
        self._arrays: set[str] = set()
        self._selectors: list[tuple[Selector, Sequence[PartyRole]]] = []

    def part(self) -> EstatePart:
        names = [cluster.name for cluster in self._datacenter.clusters]
        return EstatePart(
            clusters=tuple(name for name in names if name in self._clusters),
            left_out=tuple(name for name in names if name not in self._clusters),
            arrays=tuple(it.name for it in self._datacenter.arrays if it.name in self._arrays),
        )

    def add_condition(self, condition: Condition) -> None:
        can_name = FIGURES[condition.figure].by in (FigureScope.VM, FigureScope.SERVICE)
        is_named = can_name and condition.pattern
        vms = asked_vms(condition, self._datacenter) if is_named else set()
        vms.difference_update(self._parties.guest_clusters)
        if not vms:
            raise _NeedsWhole(
                f"the condition on {condition.figure} doesn't refer to a service or VM"
            )
        self.add_cells(PartyRole.VM, [*vms])

    def add_fault(self, fault: PlannedFault) -> None:
        spec = fault.kind.spec
        if spec.extent not in (Extent.TARGET, Extent.PROCESS):
            raise _NeedsWhole(f"the {fault.kind} fault also stops other hosts")
        what = f"fault {fault.name}"
        ends = [self._select(fault.targets, spec.targets, what)]
        if fault.peers is not None:
            ends.append(self._select(fault.peers, ENDS, what))
        # If one end has only hosts, all links that fail are those of these hosts.
        is_of_host_links = spec.of_links and any(end.keys() == {PartyRole.HOST} for end in ends)
        for role, names in (each for end in ends for each in end.items()):
            self._arrays.update(self._arrays_with(role, names))
            if not (is_of_host_links and self._serves_hosts_separately(role, names)):
                self.add_cells(role, names)

    def add_order(self, order: ExperimentStep) -> None:
        command = order.command
        is_plain = command.name in LOCAL_WITHOUT_OPTIONS and not command.arguments
        if not (is_plain or command.name in LOCAL_COMMANDS):
            raise _NeedsWhole(f"the operation '{order.action}' may affect other clusters")
        if command.name == ROLL_HOSTS:
            self._add_roll(command)
            return
        targets = self._select(order.targets, [order.role], f"the operation '{order.action}'")
        self.add_cells(order.role, targets[order.role])

    def check_selectors(self, part: Datacenter) -> None:
        """Check that all selectors match in ``part`` what they match in the whole."""
        parties = Parties.of(part)
        for selector, roles in self._selectors:
            found = _matches(selector, roles, parties)
            is_same = selector.depends_on_run or found == _matches(selector, roles, self._parties)
            if not (found and is_same):
                raise _NeedsWhole("a target is outside the clusters that the experiment needs")

    def _add_roll(self, command: OrderedCommand) -> None:
        patterns, clusters = command.rolled_hosts, command.rolled_clusters
        hosts = [
            host.name
            for host in self._datacenter.hosts
            if host.cluster in clusters or any(fnmatchcase(host.name, it) for it in patterns)
        ]
        self.add_cells(PartyRole.HOST, hosts or self._parties.names[PartyRole.HOST])

    def _select(
        self, selector: Selector, roles: Sequence[PartyRole], what: str
    ) -> dict[PartyRole, Sequence[str]]:
        """Return parties by role that have the same cells as the matches of ``selector``."""
        if selector.count or selector.share:
            raise _NeedsWhole(f"the targets of {what} are chosen at random")
        found = _matches(selector, roles, self._parties)
        if not found:
            raise _NeedsWhole(f"the targets of {what} don't exist at launch")
        self._selectors.append((selector, roles))
        if selector.depends_on_run:
            return self._stand_ins(selector, roles)
        of_roles = ((role, set(self._parties.names[role]).intersection(found)) for role in roles)
        return {role: [*names] for role, names in of_roles if names}

    def _stand_ins(
        self, selector: Selector, roles: Sequence[PartyRole]
    ) -> dict[PartyRole, Sequence[str]]:
        """Return the VMs that ``selector`` follows, or all hosts that these can run on."""
        datacenter = self._datacenter
        members = {it.name: it.vms for it in datacenter.guest_clusters}
        vms: Sequence[str] = [selector.host_of]
        if selector.leader_of:
            vms = led_group(selector.leader_of, datacenter.services).vms
        vms = [member for vm in vms for member in members.get(vm, [vm])]
        if PartyRole.VM in roles:
            return {PartyRole.VM: vms}
        clusters = {vm.spec.cluster for vm in datacenter.vms if vm.spec.name in vms}
        return {PartyRole.HOST: [it.name for it in datacenter.hosts if it.cluster in clusters]}

    def _serves_hosts_separately(self, role: PartyRole, names: Sequence[str]) -> bool:
        """Return whether these parties work on for other hosts when some lose their links."""
        are_arrays = role is PartyRole.ARRAY and self._parties.on_hosts.isdisjoint(names)
        return are_arrays or role in _EVERYWHERE

    def _arrays_with(self, role: PartyRole, names: Sequence[str]) -> Iterator[str]:
        for array in self._datacenter.arrays:
            parties = {
                PartyRole.ARRAY: [array.name],
                PartyRole.ARRAY_NODE: array.nodes,
                PartyRole.DATASTORE: [store.name for store in array.datastores],
            }
            if any(name in names for name in parties.get(role, ())):
                yield array.name

    def add_cells(self, role: PartyRole, names: Sequence[str]) -> None:
        self._clusters.update(*self._reach.cells_with(role, names))


def _is_sure_to_hit_manager(experiment: Experiment, part: Datacenter) -> bool:
    """Return whether a VM of the VRM is a target, or stops with one unless it moves first."""
    managers = [vm.spec for vm in part.vms if vm.spec.name in part.manager.vms]
    if not managers:
        return False
    launch, parties = place_launch(part, {}), Parties.of(part)
    host_of = {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}
    vms = {vm.name for vm in managers}
    hosts = {host_of[vm] for vm in vms if vm in host_of}
    arrays = {array for vm in managers for array in vm.arrays}

    def exposed_to(spec: FaultSpec) -> set[str]:
        if spec.targets_only(PartyRole.VM):
            return vms
        if spec.stops_array:
            return arrays
        return hosts if spec.stops_vms else set()

    aims = [
        (it.targets, it.kind.spec.targets, exposed_to(it.kind.spec)) for it in experiment.faults
    ]
    aims += [(it.targets, (it.role,), vms) for it in experiment.orders if it.vms]
    return any(
        not exposed.isdisjoint(_matches(selector, roles, parties, host_of))
        for selector, roles, exposed in aims
    )


def _matches(
    selector: Selector,
    roles: Sequence[PartyRole],
    parties: Parties,
    host_of: dict[str, str] | None = None,
) -> tuple[str, ...]:
    """Return the ``candidates`` of ``selector``; none if there is no match, or it is unknown."""
    try:
        return candidates(selector, roles, parties, host_of)
    except NotFound:
        return ()
