"""Hosts to buy, as ``fusion study --buy`` asks for them.

The option describes a *kind* of host, with the keys of a group of hosts in a datacenter file. With
a ``count``, so many hosts join the present ones (``with_more_hosts``). Without it, new hosts
replace the present ones, and ``fewest_bought`` finds how many each cluster needs.

The ``Planner`` can only choose the fewest among the hosts that a datacenter has. So the search
*offers* it more new hosts than it will probably need:

1. Estimate a generous offer for each cluster, from the sizes of its VMs and the needs of its pools.
2. Build a datacenter with the VMs on the offered hosts, and ask the planner for the fewest.
3. If the offer to a cluster was too small, multiply it by four, and go back to step 2. Give up at
   a largest offer, or if a VM is too large for a new host. The answer then lacks its number.

A *pool* is a datastore on the disks of hosts, such as Ceph or vSAN. It moves to the new hosts of
all clusters that had any of its old hosts, so the answers for these clusters depend on each other.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from math import ceil

from cluster.files.datacenter.expansion.expansion import hosts_of
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, host_plans
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.loader import CheckedFile
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.schema.host_schema import HostGroup
from cluster.files.datacenter.schema.mistakes import sentences
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.studies.bought_copies import with_copies_judged, with_replicated_datastores
from cluster.studies.file_datastores import volumes_of_groups
from fusion.arrays import Floats
from fusion.errors import InvalidInput
from fusion.policy.availability.lost_votes import fewest_voters
from fusion.policy.costs import ROUNDING_MHZ
from fusion.policy.host_vms import workloads_only
from fusion.policy.launch import place_launch
from fusion.policy.placement import PlacementPolicy
from fusion.settings.balancing import RuleKind
from fusion.settings.platforms import default_s
from fusion.spec import (
    Admission,
    AdmissionKind,
    ClusterSpec,
    Datacenter,
    DatastoreSpec,
    HostSpec,
    VmSpec,
)
from fusion.storage.local_volumes import entry_of, unbound
from fusion.storage.pool_spec import PoolSpec
from fusion.studies.capacity.limits import Limits
from fusion.studies.capacity.pools import SizedPool, pools_of
from fusion.studies.headroom import FewestHosts, Planner
from fusion.studies.management import own_vrm_rows
from fusion.units import format_size

#: Keys of host groups that say nothing about the kind of a host.
_SUPERFLUOUS_KEYS = "name", "first", "start"

#: Share of a host by which a VM may seem too large.
_ROUNDING = 1e-6

#: The first offer is the number of hosts that the VMs would fill, times a factor for the room that
#: packing wastes, plus some hosts that may fail.
_WASTE_FACTOR = 1.2
_EXTRA_HOSTS = 6

#: Factor by which an offer grows that was too small.
_OFFER_GROWTH = 4

_EXAMPLE = "'{sockets: 2, cores: 32, mhz: 2600, memory: 1TiB}'"


def parse_kind(written: str) -> HostGroup:
    """Return the kind of a host from the keys of a datacenter file, with or without braces.

    Raises ``InvalidInput``.
    """
    text = written.strip()
    in_braces = text if text.startswith("{") else f"{{{text}}}"
    tree, mistakes = document.parse(in_braces, "--buy")
    if mistakes or not isinstance(tree, dict) or all(value is None for value in tree.values()):
        raise InvalidInput(f"--buy: {written!r} doesn't describe a host; for example, {_EXAMPLE}")
    keys = {str(key).strip().lower(): value for key, value in tree.items()}
    if superfluous := [key for key in _SUPERFLUOUS_KEYS if key in keys]:
        raise InvalidInput(
            f"--buy: remove {' and '.join(superfluous)}; new hosts are named automatically and "
            "are always powered on"
        )
    if "cluster" in keys and "count" not in keys:
        raise InvalidInput(
            "--buy: remove cluster, because the answer gives the number of hosts for every "
            "cluster; or set count to the number of hosts to add to the existing ones"
        )
    try:
        kind = HostGroup.read({"name": "new-{}", **keys})
    except Unreadable as error:
        why = "; ".join(sentences(error.flaws, keys))
        raise InvalidInput(f"--buy: {why}") from None
    if "mhz" not in kind.given:  # the answer depends on it too much for a default
        raise InvalidInput("--buy: mhz: missing; for example, mhz: 2600")
    if kind.memory <= kind.dom0.memory:
        raise InvalidInput(
            "--buy: Dom0 would use all of this host's memory; give the host more memory"
        )
    return kind


def with_usual_boot(checked: CheckedFile, kind: HostGroup) -> HostGroup:
    """Return ``kind`` with the boot time of the file's platform, unless it states one."""
    if "boot" in kind.given:
        return kind
    return kind.changed(boot=default_s(checked.file.platform, "hosts.boot", kind.boot))


def with_measured_dom0(checked: CheckedFile, kind: HostGroup) -> tuple[HostGroup, Sequence[str]]:
    """Return ``kind`` with the memory that present hosts use themselves, and a clause on that.

    A kind that states its ``dom0`` keeps it. Raises ``InvalidInput`` if no memory would be left.
    """
    present = (plan.group.dom0 for plan in checked.hosts if kind.cluster in (None, plan.cluster))
    most_bytes = max((dom0.memory for dom0 in present if dom0.measured), default=0)
    if "dom0" in kind.given or most_bytes <= kind.dom0.memory:
        return kind, ()
    size = format_size(most_bytes)
    if most_bytes >= kind.memory:
        raise InvalidInput(
            f"--buy: the existing hosts use up to {size} for themselves, which would leave "
            "nothing for VMs on this host; give it more memory, or its own dom0"
        )
    clause = f"new hosts reserve {size} for themselves, the highest amount measured (dom0 in --buy)"
    return kind.changed(dom0=kind.dom0.changed(memory=most_bytes)), (clause,)


def with_more_hosts(checked: CheckedFile, kind: HostGroup) -> CheckedFile:
    """Return a file with the ``count`` hosts of a kind beside the present ones.

    They join each pool that has a host in their cluster, and get its replicated datastores. Raises
    ``InvalidInput`` if their cluster is unknown.
    """
    added = _plan_added_hosts(checked, kind)
    checked = with_replicated_datastores(checked, added)
    file, storage = checked.file, checked.file.storage
    if storage.pools:
        hosts_of_cluster = {
            host for plan in checked.hosts if plan.cluster == added.cluster for host in plan.names
        }
        pools = [
            pool
            if hosts_of_cluster.isdisjoint(pool.hosts)
            else pool.changed(hosts=[*pool.hosts, *added.names])
            for pool in storage.pools
        ]
        file = file.changed(storage=storage.changed(pools=pools))
    return replace(checked, file=file, hosts=[*checked.hosts, added])


def _plan_added_hosts(checked: CheckedFile, kind: HostGroup) -> HostPlan:
    """Return the hosts ``new-1`` and so on, or ``new2-1`` and so on if those names are taken."""
    taken_names = {name for plan in checked.hosts for name in plan.names}
    patterns = ("new-{}", *(f"new{number}-{{}}" for number in range(2, len(checked.hosts) + 3)))
    for pattern in patterns:
        mistakes = Mistakes()
        plans = host_plans(checked.file.changed(hosts=[kind.changed(name=pattern)]), mistakes)
        if mistakes.sentences:
            # Each begins with "hosts[0].", a place that the user has not written.
            why = "; ".join(sentence.partition(".")[2] for sentence in mistakes.sentences)
            raise InvalidInput(f"--buy: {why}")
        if taken_names.isdisjoint(plans[0].names):
            break
    return plans[0]


def on_new_disks(checked: CheckedFile, kind: HostGroup) -> Sequence[str]:
    """Return clauses on what the study assumes about the disks of new hosts, and their own VMs."""
    pools = checked.file.storage.pools
    keeps_present_hosts = "count" in kind.given
    assumptions = []
    if pools:
        assumptions.append(
            "new hosts join every pool in their cluster, with the same disks as the existing hosts"
        )
    if any(pool.domain == "rack" for pool in pools):
        if keeps_present_hosts:
            assumptions.append(f"new hosts are all in rack {kind.rack}")
        else:
            assumptions.append("new hosts are spread evenly across their pool's racks")
    workloads = VmPlans(plan for plan in checked.vms if not plan.group.belongs_to_host)
    if len(workloads) < len(checked.vms):
        assumptions.append(
            "new hosts don't get VMs with belongs_to_host; if they need any, give them a dom0 of "
            "the same size"
        )
    replicated = {entry.name for entry in checked.file.storage.local if entry.replication}
    if replicated:
        assumptions.append("new hosts have the same replicated datastores as the existing ones")
    volumes = volumes_of_groups(replace(checked, vms=workloads))
    local = {entry_of(volume.datastore, volume.host) for _, volume in volumes if volume.host}
    if not keeps_present_hosts and local - replicated:
        assumptions.append(
            "VMs with local volumes are treated as if they were on shared storage; on the new "
            "hosts' local disks, they wouldn't restart elsewhere"
        )
    return assumptions


def fewest_bought(
    checked: CheckedFile,
    kind: HostGroup,
    policies: Mapping[str, PlacementPolicy],
    demand_mhz: Mapping[str, Floats],
    limits: Limits,
    *,
    losses: int = 1,
    monthly: float = 0.0,
) -> list[FewestHosts]:
    """Return how few hosts of a kind hold the VMs of each cluster, which leave their present ones.

    ``policies`` are by cluster, and ``demand_mhz`` has the CPU demand of each VM over time. Answers
    about failures assume that ``losses`` hosts fail at once. If the number of VMs grows by a share
    ``monthly``, the answers also have ``later`` numbers. Their ``hosts`` count the present hosts.
    """
    present = workloads_only(checked.expand())
    if len({*own_vrm_rows(present).values()}) > losses:  # a VRM VM survives these losses
        present = replace(present, manager=replace(present.manager, vms=()))
    present_hosts = Counter(host.cluster for host in present.hosts)
    one_of_each = {cluster.name: 1 for cluster in present.clusters}
    sample_hosts = _new_hosts(checked, kind, present.clusters, one_of_each)
    offers, with_oversized_vms = _first_offers(present, sample_hosts, demand_mhz, limits)
    largest_offers = _largest_offers(present, losses)

    pools = pools_of(present, limits.storage)
    cluster_of = {host.name: host.cluster for host in present.hosts}
    clusters_of_pool = {pool.name: {cluster_of[host] for host in pool.spec.hosts} for pool in pools}
    for pool in pools:
        hosts_for_pool = _fewest_for_pool(pool, losses)
        for name in clusters_of_pool[pool.name]:
            offers[name] = max(offers[name], hosts_for_pool)

    answers: dict[str, FewestHosts] = {}
    while len(answers) < len(present.clusters):
        if pools:
            answers.clear()  # clusters that share a pool need answers of the same planner
        unanswered = [cluster for cluster in present.clusters if cluster.name not in answers]
        offered_hosts = _new_hosts(checked, kind, unanswered, offers)
        offered = _on_new_hosts(present, offered_hosts, unanswered)
        moved_pools = [_moved(pool, offered.hosts, clusters_of_pool[pool.name]) for pool in pools]
        offered = _with_pools(offered, {pool.name: pool.spec for pool in moved_pools})
        launch = place_launch(offered, policies)
        planner = Planner(offered, launch, policies, demand_mhz, limits, pools=moved_pools)
        for name in (cluster.name for cluster in unanswered):
            answer = planner.fewest_hosts(name, losses)
            may_offer_more = name not in with_oversized_vms and offers[name] < largest_offers[name]
            if may_offer_more and _lacks_hosts(answer):
                offers[name] = min(_OFFER_GROWTH * offers[name], largest_offers[name])
            else:
                later = planner.fewest_later(name, monthly, losses) if monthly else {}
                answers[name] = replace(answer, hosts=present_hosts[name], later=later)
    return [with_copies_judged(answers[cluster.name], present) for cluster in present.clusters]


def _first_offers(
    present: Datacenter,
    sample_hosts: Sequence[HostSpec],
    demand_mhz: Mapping[str, Floats],
    limits: Limits,
) -> tuple[dict[str, int], set[str]]:
    """Return a number of hosts that is probably enough for the VMs of each cluster, and the
    clusters with a VM that is too large for a new host. ``sample_hosts`` has one for each cluster.
    """
    host_of_cluster = {host.cluster: host for host in sample_hosts}
    filled_hosts = dict.fromkeys(host_of_cluster, 0.0)
    with_oversized_vms = set[str]()
    for vm in (planned.spec for planned in present.vms if planned.at_launch):
        host = host_of_cluster[vm.cluster]
        share = _share_of_host(vm, float(demand_mhz[vm.name].max()), host, limits)
        if share > 1 + _ROUNDING or vm.vcpus > host.cpus:
            with_oversized_vms.add(vm.cluster)
        else:
            filled_hosts[vm.cluster] += share
    offers = {
        name: ceil(_WASTE_FACTOR * hosts) + _EXTRA_HOSTS for name, hosts in filled_hosts.items()
    }
    return offers, with_oversized_vms


def _share_of_host(vm: VmSpec, peak_mhz: float, host: HostSpec, limits: Limits) -> float:
    """Return the largest share that ``vm`` takes of the memory, the CPU or the vCPUs of a host."""
    # A cluster may count only the memory that a VM uses, but not if the VM exceeds the whole host.
    exceeds_physical_memory = vm.memory_bytes > host.largest_vm_bytes(counts_used_memory=True)
    memory_bytes = vm.memory_bytes if exceeds_physical_memory else vm.counted_bytes
    return max(
        memory_bytes / max(host.vm_memory_bytes * limits.memory, 1.0),
        peak_mhz / max(host.vm_cpu_mhz * limits.processors, ROUNDING_MHZ),
        vm.vcpus / (host.cores * limits.vcpus_per_core),
    )


def _largest_offers(present: Datacenter, losses: int) -> dict[str, int]:
    """Return the offer to each cluster at which the search gives up.

    That is two hosts for each VM and one for each of the ``losses``, or else the hosts that keep
    the cluster's quorum.
    """
    vms = Counter(vm.spec.cluster for vm in present.vms if vm.at_launch)
    return {
        cluster.name: max(2 * vms[cluster.name] + max(losses, 1), fewest_voters(cluster, losses))
        for cluster in present.clusters
    }


def _fewest_for_pool(pool: SizedPool, losses: int) -> int:
    """Return how many new hosts ``pool`` needs for each of the answers: with no failure, with one,
    and with ``losses``. Failures that no number of hosts would tolerate do not count.
    """
    without_hosts = pool.only(())
    return max(without_hosts.further_hosts(failures) or 0 for failures in {0, 1, losses})


def _lacks_hosts(answer: FewestHosts) -> bool:
    """Return whether ``answer`` lacks a number that a larger offer could give it."""
    # No offer helps against failures that take all VMs of the VRM. Nor does any help where disks
    # decide, since the first offer had all hosts that a pool needs.
    is_final_for_failures = answer.lacks_vrm_vms or bool(answer.limit_with_spares)
    needed_hosts = answer.enough if is_final_for_failures else answer.if_hosts_fail.hosts
    return needed_hosts is None


def _new_hosts(
    checked: CheckedFile,
    kind: HostGroup,
    clusters: Sequence[ClusterSpec],
    counts: Mapping[str, int],
) -> list[HostSpec]:
    """Return hosts of a kind for ``clusters``; ``counts`` has their number by cluster."""
    hosts: list[HostSpec] = []
    for cluster in clusters:
        names = [f"new-{cluster.name}-{number}" for number in range(1, counts[cluster.name] + 1)]
        hosts += hosts_of(HostPlan("--buy", kind, cluster.name, names), checked.file)
    return hosts


def _on_new_hosts(
    present: Datacenter, hosts: Sequence[HostSpec], clusters: Sequence[ClusterSpec]
) -> Datacenter:
    """Return only ``clusters`` and their VMs, with ``hosts`` in place of the present ones.

    All that names a present host is dropped: rules, pins, the hosts of local volumes, and the VMs
    that belong to a host.
    """
    names = {cluster.name for cluster in clusters}
    vms_elsewhere = {
        vm.spec.name for vm in present.vms if vm.at_launch and vm.spec.cluster not in names
    }
    manager = present.manager
    if not vms_elsewhere.isdisjoint(manager.vms):
        # A VM of the VRM in another cluster survives all failures in these.
        manager = replace(manager, vms=())
    return replace(
        present.with_hosts(hosts),
        manager=manager,
        clusters=tuple(map(_without_named_hosts, clusters)),
        vms=tuple(
            replace(vm, initial_host="", spec=replace(unbound(vm.spec), pinned_to=""))
            for vm in present.vms
            if vm.spec.cluster in names and not vm.spec.belongs_to_host
        ),
    )


def _without_named_hosts(cluster: ClusterSpec) -> ClusterSpec:
    """Return ``cluster`` without the rules and the admission control that name hosts."""
    rules = tuple(rule for rule in cluster.rules if rule.kind is not RuleKind.HOSTS)
    names_spare_hosts = cluster.admission.kind is AdmissionKind.SPARE_HOSTS
    admission = Admission() if names_spare_hosts else cluster.admission
    return replace(cluster, rules=rules, admission=admission)


def _moved(pool: SizedPool, hosts: Sequence[HostSpec], clusters: AbstractSet[str]) -> SizedPool:
    """Return ``pool`` on those of the new ``hosts`` that are in ``clusters``, and on no others."""
    return pool.only(()).joined_by(host.name for host in hosts if host.cluster in clusters)


def _with_pools(datacenter: Datacenter, pools: Mapping[str, PoolSpec]) -> Datacenter:
    """Return the datacenter with ``pools``, by the names of their datastores.

    A local datastore is not among them, and so becomes a shared one of the same capacity.
    """

    def with_pool(store: DatastoreSpec) -> DatastoreSpec:
        pool = pools.get(store.name)
        return replace(store, pool=pool, capacity_bytes=(pool or store).capacity_bytes)

    arrays = tuple(
        replace(array, datastores=tuple(map(with_pool, array.datastores)))
        for array in datacenter.arrays
    )
    return replace(datacenter, arrays=arrays)
