"""Notes of ``fusion validate`` on the datastores of a datacenter."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping

from fusion.policy.launch_space import pools_without_writes
from fusion.settings.unknowns import UnknownKind
from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_details
from fusion.storage.pool_spec import CEPH_FULL_SHARE, MONITORS, PoolSpec
from fusion.unknowns.questions import unknowns_of_capacity
from fusion.unknowns.sentences import unknown_sentences


def storage_notes(datacenter: Datacenter) -> Iterator[str]:
    """Yield what is assumed, which datastores are nearly full, and what pools lack."""
    guesses = (it for it in datacenter.unknowns if it.kind is not UnknownKind.MEASURED_DOM0)
    yield from unknown_sentences(unknowns_of_capacity(guesses, datacenter.arrays))
    yield from pool_details(store for array in datacenter.arrays for store in array.datastores)
    if not any(it.pool or it.other_bytes for each in datacenter.arrays for it in each.datastores):
        return
    from cluster.studies.overview_phrases import nearly_full  # other files are checked sooner
    from fusion.policy.planned_copies import INCOMPLETE, PlannedCopies
    from fusion.studies.capacity.pools import datastores, pools_of
    from fusion.unknowns.replica_rules import explain_missing_rule, hosts_without_copy

    yield from map(str, nearly_full(datastores(datacenter)))
    yield from full_pools(datacenter)
    if shortage := PlannedCopies(datacenter).shortage:
        yield f"{INCOMPLETE}: {shortage}"
    for pool in pools_of(datacenter):
        if now := pool.trouble(pool.worst()):
            yield now
        elif later := pool.trouble(pool.worst(1)):
            yield f"if a host dies, {later}"
    yield from blocking_racks(datacenter)
    if missing_rule := explain_missing_rule(hosts_without_copy(datacenter)):
        yield missing_rule


def full_pools(datacenter: Datacenter) -> Iterator[str]:
    """Yield a sentence for each pool that accepts no write from the launch on."""
    for name, share in pools_without_writes(datacenter).items():
        yield (
            f"pool {name} starts {share * 100:.0f} % full, and Ceph stops all writes at "
            f"{CEPH_FULL_SHARE * 100:g} %, so its VMs will freeze; reduce used, or add disks"
        )


def blocking_racks(datacenter: Datacenter) -> Iterator[str]:
    """Yield a sentence for each pool that the loss of one rack can block."""
    rack_of = {host.name: host.rack for host in datacenter.hosts}
    for name, spec in datacenter.pools.items():
        if found := _blocking_rack(spec, rack_of):
            yield f"without rack {found[0]}, pool {name} could block VMs; {found[1]}"


def _blocking_rack(pool: PoolSpec, rack_of: Mapping[str, str]) -> tuple[str, str] | None:
    """Return a rack whose loss can block a pool that survives that of a host, and the remedy."""
    hosts = Counter(rack_of[host] for host in pool.hosts)
    monitors = Counter(rack_of[host] for host in pool.monitors)
    spare = pool.copies - pool.minimum
    least = max(pool.least_domains, MONITORS)
    lack = f"its copies and quorum need {least} racks and domain: rack" * (len(hosts) < least)
    if len(hosts) == 2:
        lack += "; stretched clusters aren't modelled"
    if len(hosts) == 1 or spare < 1:
        return None
    for rack, number in hosts.items():
        if not pool.racks and number > spare:
            return rack, lack or "give it domain: rack"
        if monitors[rack] > 1 and 2 * monitors[rack] >= len(pool.monitors):
            return rack, lack or "put its monitors in different racks"
    return None
