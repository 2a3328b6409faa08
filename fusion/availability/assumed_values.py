"""Values that time an outage, and that neither the file nor a source of its platform gives."""

from __future__ import annotations

from typing import NamedTuple

from fusion.availability.guest_clusters.spec import DEFAULT_TAKEOVER_S
from fusion.availability.platforms import ASSUMED, PLATFORMS
from fusion.availability.services.spec import ServiceSpec
from fusion.availability.written_keys import (
    OBJECTIVE_KEY,
    RACK_KEY,
    is_objective_chosen,
    written_key,
)
from fusion.spec import ClusterSpec, Datacenter, Manager
from fusion.storage.pool_spec import DEFAULTS, PoolKind
from fusion.units import parse_duration

#: Boot time of a guest whose file names none.
GUEST_BOOT_S = 10.0

#: A datacenter with the emulator's own defaults.
BUILT_IN = Datacenter("own", (ClusterSpec("own"),), ())


class Guess(NamedTuple):
    """The emulator's own default of a key, and the range that is plausible for real datacenters."""

    default: float
    low: float
    high: float
    is_duration: bool = True


#: Leases, misses, restarts and stalls range over the platforms. The other ranges are estimates.
GUESSES = {
    "storage.lease": Guess(BUILT_IN.lease_s, 9.0, 125.0),
    "heartbeat.misses": Guess(BUILT_IN.heartbeat_misses, 3, 10, is_duration=False),
    "clusters.restarts_per_host": Guess(
        BUILT_IN.clusters[0].restarts_per_host, 8, 1000, is_duration=False
    ),
    "storage.pools.stall": Guess(DEFAULTS[PoolKind.FUSIONSTORAGE].stall_s, 6.0, 25.0),
    "vms.boot": Guess(GUEST_BOOT_S, 10.0, 120.0),
    "hosts.boot": Guess(0.0, 60.0, 600.0),
    "vrm.takeover": Guess(Manager().takeover_s, 60.0, 300.0),
    "guest_clusters.takeover": Guess(DEFAULT_TAKEOVER_S, 5.0, 60.0),
}

#: Key of cold starts. Its default can hide an outage, and does not only time one.
ARRAY_BOOT_KEY = "storage.arrays.boot"

#: Plausible times after which HA gives up. They are derived for Proxmox VE, and not measured.
SHORTEST_RESTART_TIMEOUT_S = 30.0
LONGEST_RESTART_TIMEOUT_S = 120.0

#: Keys for which a result depends on whether the file states them.
ASKED_KEYS = (*GUESSES, ARRAY_BOOT_KEY, OBJECTIVE_KEY, RACK_KEY)


def assumed_values(site: Datacenter, key: str) -> dict[str, float]:
    """Return the values of ``key`` that are assumed, by owner; the site has the empty name."""
    if key not in GUESSES:
        return {}
    usual = GUESSES[key].default
    platform = PLATFORMS.get(site.platform)
    if platform is not None and (default := platform.defaults.get(key)):
        if default.source != ASSUMED:
            return {}
        text = str(default.value)
        usual = parse_duration(text) if GUESSES[key].is_duration else float(text)
    written = frozenset(site.written_keys)
    # Another value than the default was chosen too: by an order, or in an older saved state.
    return {
        owner: value
        for owner, value in _values(site)[key].items()
        if value == usual and written_key(key, owner) not in written
    }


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
        "vrm.takeover": {"": site.manager.takeover_s},
        "guest_clusters.takeover": {it.name: it.takeover_s for it in site.guest_clusters},
    }
