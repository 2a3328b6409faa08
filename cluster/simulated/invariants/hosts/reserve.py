"""Invariant: only failures use the capacity that admission control keeps free."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from cluster.roles.vrm.api.inspection import InventorySnapshot, VrmInspection
from cluster.roles.vrm.inventory.records import Desired
from cluster.rpc.enumerations import VM_STATES
from cluster.simulated.invariants.hosts.failover_room import restoring_vrm
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.arrays import places
from fusion.hosts.states import HostState
from fusion.policy.availability.admission import ClusterLoad, Member, by_memory, judge
from fusion.policy.host_vms import less_own_vms
from fusion.spec import Admission, AdmissionKind, ClusterSpec
from fusion.vms.states import ON_HOST, VmState, vm_id

_STARTING = VM_STATES[VmState.STARTING]


class ReservedCapacity(Invariant):
    """Whenever a VM was started without a failure, or a host went on standby, the hosts in use have
    the capacity that the admission control of their cluster demands.

    VMs that wait for a restart need capacity, too. At other instants failures may have used the
    reserve. Spare hosts get VMs only after failures. An outage of management is one for the VMs in
    which the VRM runs.
    """

    name = "only failures use reserved capacity"

    def __init__(self) -> None:
        self._clusters: list[ClusterSpec] | None = None  # those that keep capacity free
        self._facts: VrmInspection | None = None
        self._before: InventorySnapshot | None = None
        self._standby: dict[str, None] | None = None

    def check(self, scene: Scene, report: Report) -> None:
        clusters = self._clusters_with_reserve(scene)
        facts = scene.facts
        known = scene.known
        if not clusters or facts is None or known is None or not scene.known_changed:
            return
        arrived = self._new_on_hosts(scene, facts, known)
        asleep = self._new_on_standby(facts) if scene.known_hosts_changed else []
        # A launch that starts overfull repeats a state after failovers, which may use the reserve.
        is_launching_overfull = scene.datacenter.starts_overfull and facts.deploying
        if is_launching_overfull or not (arrived or asleep):
            return
        restarted = _in_failovers(facts)
        arrived = _without_exempt(arrived, restarted, scene, facts)
        for cluster in clusters:
            _check_spare_hosts(cluster, arrived, scene, known, report)
            for cause, admission in (
                (_start_in(cluster, arrived, facts, known), cluster.admission),
                (_standby_in(cluster, asleep, scene), by_memory(cluster.admission)),
            ):
                if cause and (why := _why_short(cluster, admission, scene, facts, restarted)):
                    report(cluster.name, text=f"{cause}, and cluster {cluster.name} {why}")
                    break

    def _clusters_with_reserve(self, scene: Scene) -> list[ClusterSpec]:
        if self._clusters is None:
            self._clusters = [
                cluster
                for cluster in scene.datacenter.clusters
                if cluster.ha and cluster.admission.kind is not AdmissionKind.NONE
            ]
        return self._clusters

    def _new_on_hosts(
        self, scene: Scene, facts: VrmInspection, known: InventorySnapshot
    ) -> list[int]:
        """Return the VMs that the same VRM has given to another host since the last check."""
        before = self._before if facts is self._facts else None
        self._facts = facts
        self._before = known
        return _arrived(before, known) if before and scene.known_vms_changed else []

    def _new_on_standby(self, facts: VrmInspection) -> list[str]:
        """Return the hosts that have gone on standby since the last check.

        An exported or resumed datacenter can begin with hosts on standby; these are not new.
        """
        before = self._standby
        self._standby = {host.name: None for host in facts.hosts() if host.standby}
        return [name for name in self._standby if before is not None and name not in before]


def _arrived(before: InventorySnapshot, known: InventorySnapshot) -> list[int]:
    """Return the numbers of VMs that were given to another host."""
    row, count = known.vm_host_row, len(before.vm_host_row)
    changed = row >= 0
    changed[:count] &= row[:count] != before.vm_host_row
    found: list[int] = places(changed).tolist()
    return found


def _in_failovers(facts: VrmInspection) -> set[int]:
    return {each.vm.number for each in facts.failovers() if not each.ended}


def _without_exempt(
    vms: Sequence[int], restarted: set[int], scene: Scene, facts: VrmInspection
) -> list[int]:
    """Return ``vms`` without those that may use the reserve, or that belong to a host."""
    of_hosts = {vm.number for vm in facts.vms() if vm.spec.belongs_to_host}
    exempt = restarted | restoring_vrm(scene, facts) | of_hosts
    return [vm for vm in vms if vm not in exempt]


def _check_spare_hosts(
    cluster: ClusterSpec,
    arrived: Sequence[int],
    scene: Scene,
    known: InventorySnapshot,
    report: Report,
) -> None:
    for vm in arrived:
        host = scene.names[known.vm_host_row[vm]]
        if host in cluster.admission.spare_hosts:
            text = f"VM {vm_id(vm)} is on {host}, which is kept free for failures"
            report(vm_id(vm), host, text=text)


def _start_in(
    cluster: ClusterSpec, arrived: Sequence[int], facts: VrmInspection, known: InventorySnapshot
) -> str:
    """Return a clause on the first of the VMs that starts in ``cluster``, if there is one."""
    for vm in arrived:
        if known.vm_state[vm] == _STARTING and _is_in(vm, cluster, facts):
            return f"VM {vm_id(vm)} was started"
    return ""


def _standby_in(cluster: ClusterSpec, asleep: Collection[str], scene: Scene) -> str:
    """Return a clause on the first of the hosts ``asleep`` in ``cluster``, if there is one."""
    for host in scene.hosts:
        if host.name in asleep and host.cluster == cluster.name:
            return f"host {host.name} went on standby"
    return ""


def _is_in(vm: int, cluster: ClusterSpec, facts: VrmInspection) -> bool:
    spec, _ = facts.configuration(vm)
    return spec is not None and spec.cluster == cluster.name


def _why_short(
    cluster: ClusterSpec,
    admission: Admission,
    scene: Scene,
    facts: VrmInspection,
    restarted: Collection[int],
) -> str:
    """Return a clause about the capacity that ``cluster`` lacks, or an empty string."""
    in_use = {host.name for host in facts.hosts() if host.state is HostState.NORMAL}
    members = [host for host in scene.hosts if host.cluster == cluster.name]
    members = less_own_vms(members, (vm.spec for vm in facts.vms() if vm.host))
    verdict = judge(
        admission,
        [Member.of(host) for host in members if host.name in in_use],
        [
            ClusterLoad.of(vm.spec)
            for vm in facts.vms()
            if vm.spec.cluster == cluster.name
            and not vm.spec.belongs_to_host
            and (
                (vm.host and vm.state in ON_HOST)  # others wait for a host
                or (vm.number in restarted and vm.desired is Desired.RUNNING)
            )
        ],
    )
    return "" if verdict.admitted else verdict.why
