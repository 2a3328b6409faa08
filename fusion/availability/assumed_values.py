"""Values that time an outage, and that neither the file nor a source of its platform gives."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from fusion.availability.guest_clusters.spec import DEMO_TAKEOVER_S, GuestClusterSpec
from fusion.availability.written_keys import (
    OBJECTIVE_KEY,
    RACK_KEY,
    is_objective_chosen,
    takeover_key,
    written_key,
)
from fusion.settings.guest_defaults import DEMO_GUEST, guest_defaults
from fusion.settings.platforms import (
    ARRAY_BOOT_KEY,
    ARRAY_TAKEOVER_KEY,
    TAKEOVER_KEY,
    default_of,
    default_s,
    default_takeover_s,
    defaults_of,
)
from fusion.settings.services import ServiceGroup, ServiceSpec
from fusion.spec import ClusterSpec, Datacenter, Manager
from fusion.storage.pool_spec import DEFAULTS, PoolKind

#: A datacenter with the demo timers.
DEMO = Datacenter("demo", (ClusterSpec("demo"),), ())


class Guess(NamedTuple):
    """The default of a key that a platform's table lacks, and the range of real datacenters."""

    default: float
    low: float
    high: float
    is_duration: bool = True


#: Leases, misses, restarts and stalls range over the platforms. The other ranges are estimates.
GUESSES = {
    "storage.lease": Guess(DEMO.lease_s, 30.0, 125.0),
    "heartbeat.misses": Guess(DEMO.heartbeat_misses, 3, 10, is_duration=False),
    "clusters.restarts_per_host": Guess(
        DEMO.clusters[0].restarts_per_host, 8, 1000, is_duration=False
    ),
    "storage.pools.stall": Guess(DEFAULTS[PoolKind.FUSIONSTORAGE].stall_s, 6.0, 25.0),
    "vms.boot": Guess(DEMO_GUEST.boot_s, 20.0, 120.0),
    "hosts.boot": Guess(0.0, 60.0, 600.0),
    "vrm.takeover": Guess(Manager().takeover_s, 60.0, 300.0),
    "guest_clusters.takeover": Guess(DEMO_TAKEOVER_S, 5.0, 60.0),
    ARRAY_BOOT_KEY: Guess(0.0, 120.0, 1800.0),
    ARRAY_TAKEOVER_KEY: Guess(0.0, 4.0, 180.0),
    TAKEOVER_KEY: Guess(0.0, 1.0, 60.0),
}

#: Plausible times after which HA gives up. They are derived for Proxmox VE, and not measured.
SHORTEST_RESTART_TIMEOUT_S = 30.0
LONGEST_RESTART_TIMEOUT_S = 120.0

#: Keys that state the speed of a host's migrations.
MIGRATION_SPEED_KEYS = ("hosts.migration_network", "hosts.nics")

#: Keys for which a result depends on whether the file states them.
ASKED_KEYS = (*GUESSES, "vms.memory_profile", *MIGRATION_SPEED_KEYS, OBJECTIVE_KEY, RACK_KEY)


def assumed_values(site: Datacenter, key: str) -> dict[str, float]:
    """Return the values of ``key`` that are assumed, by owner; the site has the empty name."""
    default = defaults_of(site.platform).get(key)
    if key not in GUESSES or not (default is None or default.is_assumed):
        return {}
    if key == TAKEOVER_KEY:
        return dict(assumed_takeovers(site))
    guess = GUESSES[key]
    usual = (default_s if guess.is_duration else default_of)(site.platform, key, guess.default)
    written = frozenset(site.written_keys)
    own: dict[str, float] = {}
    if key == "vms.boot":
        boot_s = guest_defaults(site.platform, container=True).boot_s
        own = {vm.spec.name: boot_s for vm in site.vms if vm.spec.container}
    # Another value than the default was chosen too: by an order, or in an older saved state.
    return {
        owner: value
        for owner, value in _values(site)[key].items()
        if value == own.get(owner, usual) and written_key(key, owner) not in written
    }


def usual_takeover_s(
    group: ServiceGroup, platform: str, guest_clusters: Iterable[GuestClusterSpec]
) -> float:
    """Return the takeover time of a ``group`` that states none.

    A primary among the members of a guest cluster waits for that cluster. A passive member answers
    the clients that measure services, so it could otherwise lead before it is active.
    """
    of_cluster = (it.silence_s for it in guest_clusters if it.chooses_leader(group))
    return next(of_cluster, default_takeover_s(platform, group.kind))


def has_usual_takeover(site: Datacenter, service: ServiceSpec, row: int) -> bool:
    """Return whether nobody has chosen the takeover of a group, by its ``row`` in ``groups``."""
    group = service.groups[row]
    is_usual = group.takeover_s == usual_takeover_s(group, site.platform, site.guest_clusters)
    return is_usual and takeover_key(service.name, row) not in site.written_keys


def assumed_takeovers(site: Datacenter) -> Iterator[tuple[str, float]]:
    """Yield the VMs of groups with an assumed takeover, each with that time."""
    for service in site.services:
        for row, group in enumerate(service.groups):
            if has_usual_takeover(site, service, row):
                yield from ((vm, group.takeover_s) for vm in group.vms)


def has_objective(service: ServiceSpec, site: Datacenter) -> bool:
    """Return whether somebody has chosen the objective of ``service``."""
    return is_objective_chosen(service.name, service.objective, site.written_keys)


def _values(site: Datacenter) -> dict[str, dict[str, float]]:
    pools = site.pools.items()
    return {
        "storage.lease": {"": site.lease_s},
        "heartbeat.misses": {"": site.heartbeat_misses},
        "clusters.restarts_per_host": {it.name: it.restarts_per_host for it in site.clusters},
        # The stalls of the other kinds have sources.
        "storage.pools.stall": {
            name: pool.stall_s for name, pool in pools if pool.kind is PoolKind.FUSIONSTORAGE
        },
        "vms.boot": {vm.spec.name: vm.spec.boot_s for vm in site.vms},
        "hosts.boot": {host.name: host.boot_s for host in site.hosts},
        ARRAY_BOOT_KEY: {it.name: it.boot_s for it in site.arrays if not it.on_hosts},
        ARRAY_TAKEOVER_KEY: {it.name: it.takeover_s for it in site.arrays if it.standby},
        "vrm.takeover": {"": site.manager.takeover_s},
        "guest_clusters.takeover": {it.name: it.takeover_s for it in site.guest_clusters},
    }
