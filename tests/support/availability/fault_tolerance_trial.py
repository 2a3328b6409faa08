"""Short runs of protected VMs under random faults, with all invariants checked."""

from __future__ import annotations

from dataclasses import replace

from fusion.chaos.faults.kinds import FaultKind
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import ClientSpec, ClusterSpec, Datacenter, Durability, StorageFault
from tests.support.worlds.trial import STORED_PLAN, stored_datacenter

#: Crashes, hangs, partitions and bad links; guests themselves do not crash.
PLAN = STORED_PLAN.changed({FaultKind.GUEST_CRASH: None})

#: VMs with a standby.
PROTECTED = ("v-01", "v-02", "v-03", "v-04")


def pair_datacenter(strategy: StorageFault = StorageFault.WAIT) -> Datacenter:
    """Return six hosts of one cluster on two arrays, with four protected VMs and their clients.

    ``strategy`` is that of the cluster on storage faults.
    """
    plain = stored_datacenter()
    vms = tuple(
        replace(
            planned,
            spec=replace(
                planned.spec,
                cluster="c",
                vcpus=1,
                cpu=replace(planned.spec.cpu, reservation_mhz=0.0),
                fault_tolerance=PairSettings(interval_s=0.2, timeout_s=1.0),
            ),
            start=True,
        )
        for planned in plain.vms
        if planned.spec.name in PROTECTED
    )
    return replace(
        plain,
        clusters=(ClusterSpec("c", storage_fault=strategy),),
        hosts=tuple(replace(host, cluster="c") for host in plain.hosts),
        vms=vms,
        clients=tuple(
            ClientSpec(
                f"client-{name}",
                name,
                every_s=0.25,
                time_limit_s=2.0,
                durability=Durability.RAM if place % 2 else Durability.DISK,
                overwrites=place >= 2,
            )
            for place, name in enumerate(PROTECTED)
        ),
    )
