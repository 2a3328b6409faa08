"""Trials of all storage services at once: shared volumes, growth, moves, limits and swap files."""

from __future__ import annotations

from dataclasses import replace

from cluster.simulated.operators.operations import MIXES
from cluster.simulated.operators.shared_orders import NAMES
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import Recurrence
from fusion.spec import Datacenter
from tests.support.guest_clusters import PLAN, VM, datacenter_of
from tests.support.trial import Trial, run_trial


def storage_datacenter(seed: int) -> Datacenter:
    """Return a guest cluster and four other VMs on two arrays; seeds differ in their standbys."""
    devices = [{"name": f"lun-{k}", "size": "100GiB"} for k in range(1, 5)]
    arrays = [
        {
            "name": f"san-{k}",
            "devices": devices,
            "datastores": [{"name": f"ds-{k}", "devices": ["lun-1"]}],
        }
        for k in (1, 2)
    ]
    volumes = [{"size": "1GiB", "datastore": f"ds-{k}"} for k in (1, 2)]
    mode = "together" if seed % 2 else "failover"
    datacenter = datacenter_of(
        vrm={"standby": seed % 7 == 3},
        storage={"arrays": arrays, "standby": seed % 11 == 5},
        hosts_per_process=2 if seed % 5 == 4 else 1,
        clusters=[{"name": "default", "memory_overcommit": seed % 3 == 0}],
        vms=[
            {"name": "db-{}", "count": 2, **VM},
            {"name": "app-{}", "count": 4, "volumes": volumes, **VM},
        ],
        guest_clusters=[
            {"name": "orders", "vms": "db-{}", "mode": mode, "volume": volumes[1], "takeover": "2s"}
        ],
        clients=[
            {"guest_cluster": "orders", "every": "1s"},
            {"vms": ["app-1", "app-2"], "every": "1s"},
            {"vms": ["app-2"], "every": "1s", "volume": 1, "name": "second"},
            {"vms": ["app-3", "app-4"], "every": "1s", "name": "sharing"},
        ],
    )
    clients = tuple(
        replace(each, volume=NAMES[0]) if each.name.startswith("sharing") else each
        for each in datacenter.clients
    )
    return replace(datacenter, clients=clients)


def storage_trial(seed: int) -> Trial:
    """Run a minute of dense orders and faults, and wait until everything has settled."""
    plan = PLAN.changed({FaultKind.LOST_LIMITS: Recurrence(after=Exponential(60.0))})
    datacenter = storage_datacenter(seed)
    return run_trial(
        seed, datacenter, plan=plan, gap_s=0.5, kinds=MIXES["storage"], busy_until_s=60.0
    )
