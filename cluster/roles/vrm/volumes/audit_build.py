"""Construction of the audit of volumes, and of swap files."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.volumes.audit import VolumeAudit
from cluster.roles.vrm.volumes.audit_clients import AuditArrays, AuditHosts
from cluster.roles.vrm.volumes.corrections import VolumeCorrections
from cluster.roles.vrm.volumes.swap_files import SwapArrays, VmSwapFiles
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter

_ASPECTS = ("attachment", "size", "limits", "load")


def build_audit(
    core: Core, datacenter: LaunchedDatacenter, network: Network, log: VolumeLog
) -> None:
    """Build the parts that keep hosts and arrays as the VRM has stored them."""
    names, limit_s = [array.name for array in datacenter.arrays], datacenter.renewal_s
    hosts = AuditHosts(core, network=network, seed=datacenter.seed, lost=lambda host, why: None)
    corrections = VolumeCorrections(core, hosts) if names else None
    swap_files = None
    if names and any(cluster.memory_overcommit for cluster in datacenter.clusters):
        swap_files = VmSwapFiles(core, SwapArrays(network, core.generation, limit_s), names)
        core.swap_files = swap_files
    arrays, published = AuditArrays(network, limit_s), core.published
    published.serve(
        VolumeAudit(
            core, log=log, hosts=hosts, arrays=arrays, array_names=names, swap_files=swap_files
        )
    )
    published.counter(
        "fusion_vrm_volume_corrections",
        "Volume discrepancies on hosts that the VRM has corrected, by aspect",
        lambda: {(each,): corrections.total[each] if corrections else 0 for each in _ASPECTS},
        "aspect",
    )
    published.gauge(
        "fusion_vrm_vms_without_swap_file",
        "Running VMs with no space for a swap file next to their first volume",
        lambda: swap_files.lacking if swap_files else 0,
    )
