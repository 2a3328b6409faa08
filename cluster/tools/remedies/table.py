"""Remedies: the advice and the file edits that help against each sort of outage.

- A ``Sort`` is a class of causes that share a remedy, such as "no room to restart the VM".
- A ``Reason`` is one case of a sort. Its ``about`` names the VM, cluster, array or other part that
  it concerns. ``remedy_for`` returns the advice for it, fitted to the datacenter.
- An *edit* is a change of the datacenter file, which ``chaos run --remedies`` tests. The functions
  that propose edits get a ``Weakness``: the details of one cause of downtime in an experiment.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from cluster.tools.remedies import (
    edits,
    load_edits,
    order_edits,
    pool_edits,
    site_edits,
    start_edits,
)
from cluster.tools.remedies.edits import Edit, Weakness
from cluster.tools.remedies.shortfalls import Shortfall
from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.chaos.experiment.figures import LATENCY, LONGEST_OVERLOAD, READY_SHARE
from fusion.chaos.faults.parameters import PLANES
from fusion.chaos.faults.shared_planes import bonds_of, hosts_cut_off
from fusion.chaos.faults.uplinks import physical_switches_of
from fusion.health.accounts.causes import WaitCause
from fusion.policy.availability.lost_votes import more_votes
from fusion.spec import Admission, AdmissionKind, Datacenter, RestartPriority, StorageFault


class Remedy(NamedTuple):
    """Advice for people, and functions that yield edits of a file, which a run can test."""

    advice: str
    edits: Sequence[Callable[[Weakness, WrittenDatacenter], Iterator[Edit]]] = ()


#: The usual remedy for each sort. It names no VM, so that services with the same problem share it.
REMEDIES: Mapping[Sort, Remedy] = {
    Sort.ONE_RACK: Remedy(
        "move some hosts to a second rack, or specify their actual racks in the file"
    ),
    Sort.NETWORK: Remedy("give the management network a second, independent path"),
    Sort.NO_QUORUM: Remedy("add a vote", [edits.add_arbiter]),
    # Volumes were lost with the disks that held them.
    Sort.LOST: Remedy("keep the volumes in a pool or on an array, and keep backups elsewhere"),
    Sort.OLD_COPY: Remedy("replicate more often, or keep the volumes in a pool or on an array"),
    Sort.MONITORS: Remedy("give the pool more monitors"),
    Sort.COPIES: Remedy("give the pool more hosts, monitors and copies", [pool_edits.enlarge_pool]),
    Sort.STALL: Remedy("shorten the pool's stall time, or add a VM on other storage"),
    Sort.LOCAL: Remedy(
        "keep the volumes in a pool or on an array, replicate them, or add a VM on another host "
        "that can take over"
    ),
    Sort.MANAGEMENT: Remedy(
        "let hosts restart VMs without management (vrm: {needed_for_ha: false}), or run two VRM "
        "VMs on different hosts, with a short vrm.takeover",
        [edits.enable_host_autonomy],
    ),
    # A host lost quorum and its watchdog reset it, with VMs that nothing restarts.
    Sort.WATCHDOG: Remedy("enable HA (ha: true), or keep HA-enabled VMs off such hosts"),
    Sort.TOGETHER: Remedy(
        "separate the VMs with an anti-affinity (keep-apart) rule, across racks if they share one",
        [edits.keep_apart],
    ),
    Sort.ONE_ARRAY: Remedy(
        "put these VMs' volumes on different arrays, or give the array a standby"
    ),
    Sort.NO_HOST: Remedy(
        "make a second host eligible for the VM, or add a VM on another host that can take over",
        [edits.soften_rules, edits.add_host],
    ),
    Sort.NONE_LEFT: Remedy(
        "add a host to the cluster, in another rack if possible", [edits.add_host]
    ),
    Sort.NO_ROOM: Remedy(
        "add memory or a host, or reserve capacity with admission control", [edits.add_host]
    ),
    # The host with room was switched off to save power, and has to boot first.
    Sort.STANDBY: Remedy("raise least_hosts in power_management, or shorten the hosts' boot time"),
    Sort.PRIORITY: Remedy("give the VM a higher restart_priority than the others, or add capacity"),
    Sort.HA: Remedy("enable HA (ha: true)", [edits.enable_ha]),
    Sort.QUEUE: Remedy(
        "raise the VM's restart_priority or the cluster's restarts_per_host",
        [edits.shorten_queue],
    ),
    Sort.STORAGE_FAULT: Remedy(
        "set the cluster's storage_fault to restart", [edits.restart_without_storage]
    ),
    Sort.UNREACHABLE: Remedy("connect all hosts in the cluster to the VM's networks"),
    Sort.ISOLATION: Remedy(
        "set the cluster's isolation_response to stop so that the VM can restart",
        [edits.restart_isolated],
    ),
    Sort.ARRAY: Remedy(
        "give the array a standby, or add a VM on another array that can take over",
        [edits.add_array_node],
    ),
    Sort.ONE_SWITCH: Remedy("put the VMs on hosts behind different switches"),
    Sort.UPLINK: Remedy("give each host another uplink"),
    Sort.SWITCH: Remedy("connect each host and each rack switch to a second switch"),
    Sort.DATASTORE: Remedy(
        "keep free space on the datastore, or add a VM on another datastore",
        [edits.thicken_volumes],
    ),
    Sort.GUEST: Remedy("set the VM's on_guest_fault to restart", [edits.restart_guests]),
    # The VM comes back by itself, but timers and boots take too long.
    Sort.SLOW: Remedy(
        "add a second VM to cover the outage", [edits.shorten_delay, edits.protect_vms]
    ),
    Sort.ALONE: Remedy("add a second VM that can take over"),
    Sort.NO_VRM: Remedy(
        "give the VRM a standby (vrm: {standby: true}), or add a VM on another host",
        [edits.enable_host_autonomy, edits.add_vrm_node],
    ),
    Sort.CYCLE: Remedy(
        "let one of these guests boot without the others, or add a VM outside the cycle that "
        "provides what it needs"
    ),
    Sort.EARLY_START: Remedy(
        "start VMs only once their storage is up: raise autostart_delay or, with HA, "
        "restart_timeout",
        [start_edits.start_after_storage],
    ),
    Sort.START_ORDER: Remedy(
        "start the guest after the VMs it needs: use restart_in_steps and give them a higher "
        "restart_priority or, without HA, use autostart_delay",
        [start_edits.restart_needs_first, start_edits.start_after_needs],
    ),
    Sort.NEED: Remedy("add a second VM on another host that can meet this dependency"),
    Sort.ALL_HOSTS: Remedy(
        "add hosts in another rack or site, with independent power", [edits.add_host]
    ),
    Sort.STORAGE_PATH: Remedy("give the storage network a second, independent path"),
    Sort.USER_PATH: Remedy("give the VM network a second, independent path"),
    Sort.WITNESS: Remedy("bring the witness (arbiter) back, and keep it at a third site"),
    Sort.FEW_DOMAINS: Remedy("add a failure domain and spread the VMs across all of them"),
    Sort.SNAPSHOT: Remedy("delete the snapshot, or add space to the datastore"),
    Sort.OTHER: Remedy(""),
}

#: Sorts whose advice fixes the part that failed, such as a switch. An edit for another sort may
#: make the experiment pass, but only limits the harm, so this advice is still shown beside it.
OF_FAILED_PARTS = (
    Sort.NETWORK,
    Sort.SWITCH,
    Sort.UPLINK,
    Sort.ALL_HOSTS,
    Sort.STORAGE_PATH,
    Sort.USER_PATH,
    Sort.WITNESS,
    Sort.FEW_DOMAINS,
    Sort.SNAPSHOT,
)

#: Edits for an experiment's conditions that can fail without any outage, such as a latency limit.
#: The key is the measurement (figure) that the condition limits.
EDITS_BY_FIGURE: Mapping[str, Callable[[Shortfall, WrittenDatacenter], Iterator[Edit]]] = {
    **dict.fromkeys(
        (READY_SHARE, LONGEST_OVERLOAD, "cpu_used_share", LATENCY), load_edits.add_processors
    ),
    "orders_s": order_edits.remove_obstacles,
    **dict.fromkeys(("copy_age_s", "rpo_s", "site_rto_s"), site_edits.speed_up_line),
}

#: Advice for ``Sort.SLOW``, by the cause of the longest wait.
_ADVICE_BY_WAIT: Mapping[WaitCause, str] = {
    WaitCause.GUEST_BOOT: "shorten the boot time, or add a VM to cover the outage",
    WaitCause.ARRAY_BOOT: "give the array its own power supply, or add a VM on other storage",
    WaitCause.CONTROLLER_BOOT: "shorten the controllers' boot time, or add a VM on other storage",
    WaitCause.START_DELAY: "shorten autostart_delay, or enable HA (ha: true)",
    WaitCause.START_TURN: "start the VM earlier (list it first in vms), spread the VMs across more "
    "hosts, or enable HA (ha: true)",
    WaitCause.CONTAINER_MOVE: "run it as a VM, which migrates live, or add a second container to "
    "cover the outage",
    WaitCause.TAKEOVER: "shorten the service's takeover time",
    WaitCause.MEMBER_TAKEOVER: "shorten the guest cluster's takeover time",
    WaitCause.ARRAY_TAKEOVER: "add a VM on another array that can take over",
    WaitCause.ISOLATION_DELAY: "shorten isolation_delay, or add a VM to cover the outage",
    WaitCause.STORAGE_DELAY: "shorten storage_fault_delay, or add a VM to cover the outage",
}

#: Advice that begins like this prevents the failure, so it also helps VMs without HA.
_SECOND_PATH = "give each host a second path"

#: Advice for platforms that lack the setting in the usual remedy, or have another name for it.
_ADVICE_BY_PLATFORM: Mapping[str, Mapping[Sort, str]] = {
    "proxmox": {
        Sort.NETWORK: "give Corosync a second link, on another network",
        Sort.NO_ROOM: "add memory or a host",
        Sort.PRIORITY: "add memory or a host",
        Sort.QUEUE: "spread the VMs across more hosts",
        Sort.STORAGE_FAULT: f"{_SECOND_PATH} to its storage",
        Sort.ISOLATION: f"{_SECOND_PATH} to its networks",
        Sort.EARLY_START: "give the nodes a first guest boot delay (autostart_delay) or, with HA, "
        "raise max_restart (restart_timeout)",
        Sort.START_ORDER: "let the guest wait longer or, without HA, start it later "
        "(autostart_delay); HA doesn't support a start order",
        Sort.GUEST: "give the VM a watchdog device (on_guest_fault: restart)",
    },
    "vsphere": {
        Sort.STORAGE_FAULT: "let VM Component Protection restart VMs (storage_fault: restart)",
        Sort.GUEST: "enable VM Monitoring (on_guest_fault: restart)",
    },
}

#: Advice for when the usual remedy is already in place, or would not help.
_NEXT_ADVICE: Mapping[Sort, str] = {
    Sort.STORAGE_FAULT: f"{_SECOND_PATH} to its storage",
    Sort.ARRAY: "add a VM on another array that can take over",
    Sort.QUEUE: "spread the VMs across more hosts",
    Sort.NO_ROOM: "add memory or a host",
    Sort.UPLINK: "keep a host's uplinks from failing together: use separate NICs",
    Sort.SWITCH: "keep the redundant paths from failing together: give the switches separate "
    "power, update one at a time, and keep links down until their switch forwards",
}


def remedy_for(reason: Reason, datacenter: Datacenter) -> str:
    """Return the advice against ``reason``, with a note on HA or autostart where that matters."""
    if reason.sort is Sort.NO_VRM:
        return _advice_without_vrm(datacenter)
    advice = _most_specific_advice(reason, datacenter)
    if reason.needs_ha and not advice.startswith(_SECOND_PATH):
        return f"{advice}; the VMs also need HA (ha: true)"
    if reason.sort in (Sort.HA, Sort.WATCHDOG) and reason.autostart:
        return f"{advice}; with autostart, a VM at least comes back with its host"
    return advice


def _advice_without_vrm(datacenter: Datacenter) -> str:
    """Return what helps if restarts wait for a VRM that is down."""
    autonomy = "enable host autonomy (vrm: {needed_for_ha: false})"
    if datacenter.standby_vrm:
        return "add a VM on another host"
    if datacenter.manager.vms:  # a VRM in VMs cannot have the key standby
        return autonomy
    if datacenter.platform == "fusioncompute":
        return f"{autonomy}, or give the VRM a standby (vrm: {{standby: true}})"
    return REMEDIES[Sort.NO_VRM].advice


def _most_specific_advice(reason: Reason, datacenter: Datacenter) -> str:
    sort = reason.sort
    if sort is Sort.NO_QUORUM:
        cluster, lost_hosts = reason.about, reason.lost
        return more_votes(datacenter, cluster, lost_hosts)
    if reason.remedy:
        return reason.remedy
    if _is_usual_remedy_exhausted(reason, datacenter):
        return _NEXT_ADVICE[sort]
    if sort is Sort.SLOW and reason.cause in _ADVICE_BY_WAIT:
        return _ADVICE_BY_WAIT[reason.cause]
    return _ADVICE_BY_PLATFORM.get(datacenter.platform, {}).get(sort) or REMEDIES[sort].advice


def _is_usual_remedy_exhausted(reason: Reason, datacenter: Datacenter) -> bool:
    """Return whether the setting in the usual remedy is already in place, or would not help."""
    vm = next((it.spec for it in datacenter.vms if it.spec.name == reason.about), None)
    match reason.sort:
        case Sort.ARRAY:
            return any(it.standby for it in datacenter.arrays if it.name == reason.about)
        case Sort.STORAGE_FAULT:
            clusters = (it for it in datacenter.clusters if it.name == reason.about)
            return any(it.storage_fault is StorageFault.RESTART for it in clusters)
        case Sort.SWITCH:
            return _are_switches_redundant({reason.about, *reason.lost}, datacenter)
        case Sort.UPLINK:
            nic_counts = (len(nics) for plane in PLANES for nics in bonds_of(datacenter, plane))
            return min(nic_counts, default=0) > 1
        case Sort.QUEUE if vm is not None:
            return vm.restart_priority is RestartPriority.HIGH
        case Sort.NO_ROOM if vm is not None:
            clusters = (it for it in datacenter.clusters if it.name == vm.cluster)
            return any(not _would_enabling_help(it.admission) for it in clusters)
    return False


def _are_switches_redundant(failed_parts: Collection[str], datacenter: Datacenter) -> bool:
    """Return whether switches have failed, none of which would cut off a host on its own."""
    failed = [switch for switch in physical_switches_of(datacenter) if switch in failed_parts]
    cut_off = (hosts_cut_off(datacenter, plane, [switch]) for switch in failed for plane in PLANES)
    return bool(failed) and not any(cut_off)


def _would_enabling_help(admission: Admission) -> bool:
    """Return whether admission control is off, and would keep memory free if it were on.

    It wouldn't if it counts only the VMs' reservations instead of their memory.
    """
    return admission.kind is AdmissionKind.NONE and not admission.counts_reservations
