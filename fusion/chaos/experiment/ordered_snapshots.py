"""The snapshots that the orders of an experiment have left on the datastores of a frozen VM."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.health.accounts.waits import Wait
from fusion.spec import Datacenter

#: Change of the number of a VM's snapshots, by command.
_CHANGES = {"vm snapshot create": 1, "vm snapshot delete": -1}


def vms_with_snapshots(orders: Iterable[OperatorRequest], at_s: float) -> set[str]:
    """Return the VMs that have a snapshot at ``at_s``. Even their thick volumes need space."""
    snapshots = Counter[str]()
    for order in orders:
        if order.at_s < at_s and order.outcome is not OrderOutcome.REFUSED:
            snapshots[order.vm] += _CHANGES.get(order.command.name, 0)
    return {vm for vm, count in snapshots.items() if count > 0}


def growing_snapshots(
    orders: Iterable[OperatorRequest], wait: Wait, datacenter: Datacenter
) -> list[str]:
    """Return the VMs whose snapshots grew on the datastores of the VM that waits for space."""
    specs = [vm.spec for vm in datacenter.vms]
    full = {volume.datastore for spec in specs if spec.name == wait.vm for volume in spec.volumes}
    with_snapshots = vms_with_snapshots(orders, wait.from_s)
    return sorted(
        spec.name
        for spec in specs
        if spec.name in with_snapshots
        and any(volume.datastore in full for _, volume, _ in spec.disk_loads())
    )
