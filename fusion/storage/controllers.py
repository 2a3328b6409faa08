"""Storage controllers: VMs through which their hosts serve a pool."""

from __future__ import annotations

import re
from collections.abc import Iterable

from fusion.spec import Datacenter, VmSpec
from fusion.units import GIB

#: Storage controllers of Nutanix, HyperFlex and SimpliVity.
CONTROLLER_NAME = re.compile(r"NTNX-.+-CVM\b|stCtlVM\b|OmniStackVC\b", re.I)
#: Replication appliances of Zerto, which serve one host from any datastore.
REPLICATOR_NAME = re.compile(r"Z-VRA-", re.I)

#: A VM of this size that belongs to its host is taken for the controller of its storage.
_LEAST_BYTES = 12 * GIB


def usual_controllers(site: Datacenter) -> dict[str, str]:
    """Return the controller of each host that seems to have one, by name or else by size."""
    own = (vm.spec for vm in site.vms if vm.spec.belongs_to_host)
    others = [
        it for it in own if not (it.name in site.manager.vms or REPLICATOR_NAME.match(it.name))
    ]
    large = (vm for vm in others if vm.memory_bytes >= _LEAST_BYTES)
    named = (vm for vm in others if CONTROLLER_NAME.match(vm.name) or "cvm" in vm.name.lower())
    return by_host(large) | by_host(named)


def by_host(vms: Iterable[VmSpec]) -> dict[str, str]:
    return {vm.pinned_to: vm.name for vm in vms}


def hosts_served_by(site: Datacenter, vm: str) -> set[str]:
    """Return the hosts that leave their pools while ``vm`` doesn't work."""
    return {host for pool in site.pools.values() for host, its in pool.controllers if its == vm}
