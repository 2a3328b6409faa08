"""Remedies: the change of a datacenter that helps against each sort of weakness."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.tools.survey.sorts import Reason, Sort
from fusion.chaos.faults.uplinks import physical_switches_of
from fusion.policy.availability.lost_votes import more_votes
from fusion.spec import AdmissionKind, Datacenter, RestartPriority

#: They name no VM, so that a weak spot of many services has few. ``Sort.OTHER`` has none.
REMEDIES: Mapping[Sort, str] = {
    Sort.ONE_RACK: "put hosts into a second rack, or write their real racks into the file",
    Sort.NETWORK: "give the management network a second, independent path",
    Sort.NO_QUORUM: "add a vote",
    Sort.LOST: "keep the volumes in a pool or on an array, and keep backups elsewhere",
    Sort.MONITORS: "give the pool more monitors",
    Sort.COPIES: "keep more copies in the pool",
    Sort.STALL: "shorten the stall of the pool, or add a VM on other storage",
    Sort.LOCAL: (
        "keep the volumes in a pool or on an array, or add a VM on another host that can replace it"
    ),
    Sort.MANAGEMENT: (
        "let hosts restart VMs without management (vrm: {needed_for_ha: false}), or keep two VMs "
        "of the VRM on different hosts, with a short vrm.takeover"
    ),
    Sort.WATCHDOG: "switch high availability on (ha: true), or keep VMs with HA off such hosts",
    Sort.TOGETHER: (
        "separate the VMs with an anti-affinity (keep-apart) rule, across racks if they share one"
    ),
    Sort.ONE_ARRAY: "put the volumes of these VMs on different arrays, or give the array a standby",
    Sort.NO_HOST: (
        "make a second host eligible for the VM, or add a VM on another host that can replace it"
    ),
    Sort.NONE_LEFT: "add a host to the cluster, in another rack if possible",
    Sort.NO_ROOM: "add memory or a host, or reserve capacity with admission control",
    Sort.STANDBY: "raise least_hosts of power_management, or shorten the boot of the hosts",
    Sort.PRIORITY: "raise the restart_priority of the VM above that of the others, or add capacity",
    Sort.HA: "switch high availability on (ha: true)",
    Sort.QUEUE: "raise the restart_priority of the VM, or restarts_per_host of the cluster",
    Sort.STORAGE_FAULT: "set storage_fault of the cluster to restart",
    Sort.UNREACHABLE: "connect all hosts of the cluster to the networks of the VM",
    Sort.ISOLATION: "set isolation_response of the cluster to stop, so that the VM can restart",
    Sort.ARRAY: "give the array a standby, or add a VM on another array that can replace this one",
    Sort.ONE_SWITCH: "put the VMs on hosts behind different switches",
    Sort.UPLINK: "give each host a second uplink",
    Sort.SWITCH: "connect each host to a second switch",
    Sort.DATASTORE: "keep space free in the datastore, or add a VM on another one",
    Sort.GUEST: "set on_guest_fault of the VM to restart",
    Sort.SLOW: "shorten the boot or the takeover, or add a VM that answers meanwhile",
    Sort.ALONE: "add a second VM that can answer in its place",
    Sort.NO_VRM: "give the VRM a standby (vrm: {standby: true}), or add a VM on another host",
}

#: It prevents the failure, so it also helps VMs that nothing would restart.
_SECOND_PATH = "give each host a second path"

#: Remedies in place of settings that a platform lacks, or has under another name.
_OF_PLATFORMS: Mapping[str, Mapping[Sort, str]] = {
    "proxmox": {
        Sort.NETWORK: "give Corosync a second link, on another network",
        Sort.NO_ROOM: "add memory or a host",
        Sort.PRIORITY: "add memory or a host",
        Sort.QUEUE: "spread the VMs over more hosts",
        Sort.STORAGE_FAULT: f"{_SECOND_PATH} to its storage",
        Sort.ISOLATION: f"{_SECOND_PATH} to its networks",
        Sort.GUEST: "give the VM a watchdog device (on_guest_fault: restart)",
    },
    "vsphere": {
        Sort.STORAGE_FAULT: "let VM Component Protection restart VMs (storage_fault: restart)",
        Sort.GUEST: "switch VM Monitoring on (on_guest_fault: restart)",
    },
}

#: Remedies for a datacenter that has a setting of the usual ones.
_FURTHER: Mapping[Sort, str] = {
    Sort.ARRAY: "add a VM on another array that can replace this one",
    Sort.QUEUE: "spread the VMs over more hosts",
    Sort.NO_ROOM: "add memory or a host",
}


def _is_applied(reason: Reason, datacenter: Datacenter) -> bool:
    """Return whether ``datacenter`` has a setting that the usual remedy names."""
    vm = next((it.spec for it in datacenter.vms if it.spec.name == reason.about), None)
    match reason.sort:
        case Sort.ARRAY:
            return any(it.standby for it in datacenter.arrays if it.name == reason.about)
        case Sort.QUEUE if vm is not None:
            return vm.restart_priority is RestartPriority.HIGH
        case Sort.NO_ROOM if vm is not None:
            clusters = (it for it in datacenter.clusters if it.name == vm.cluster)
            return any(it.admission.kind is not AdmissionKind.NONE for it in clusters)
    return False


def _for_restarts(role: str, datacenter: Datacenter) -> str:
    """Return what helps if restarts wait for a dead part with that ``role``."""
    autonomy = "switch host autonomy on (vrm: {needed_for_ha: false})"
    if role == "array":
        return "give the array a standby, or add a VM on another host"
    if datacenter.standby_vrm:
        return "add a VM on another host"
    if datacenter.manager.vms:  # a VRM in VMs cannot have the key standby
        return autonomy
    if datacenter.platform == "fusioncompute":
        return f"{autonomy}, or give the VRM a standby (vrm: {{standby: true}})"
    return REMEDIES[Sort.NO_VRM]


def remedy_for(reason: Reason, datacenter: Datacenter) -> str:
    """Return what helps against ``reason``."""
    sort = reason.sort
    if sort is Sort.NO_VRM:
        return _for_restarts(reason.about, datacenter)
    if sort is Sort.SWITCH and reason.about in physical_switches_of(datacenter)[:1]:
        # A second switch would not help, since the gateway is connected to the first one only.
        return (
            f"make sure that the real switch {reason.about} is redundant, such as a stack: in the "
            "emulator, all users come through this one switch"
        )
    remedy = _OF_PLATFORMS.get(datacenter.platform, {}).get(sort) or REMEDIES.get(sort, "")
    if _is_applied(reason, datacenter):
        remedy = _FURTHER[sort]
    remedy = reason.remedy or remedy
    if sort is Sort.NO_QUORUM:
        remedy = more_votes(datacenter, reason.about, reason.lost)
    if reason.needs_ha and not remedy.startswith(_SECOND_PATH):
        return f"{remedy}; VMs also need high availability (ha: true)"
    if sort in (Sort.HA, Sort.WATCHDOG) and reason.autostart:
        return f"{remedy}; with autostart, a VM at least returns with its host"
    return remedy
