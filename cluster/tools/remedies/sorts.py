"""Sorts of weaknesses, and the sort that follows from the cause of a wait."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from enum import StrEnum

from fusion.chaos.faults.kinds import FaultKind, FaultMechanism, PartyRole
from fusion.health.accounts.causes import TRUNK_KEY, WaitCause
from fusion.health.accounts.guest_waits import STUN_KEY
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import ha_restarts, vms_with_ha
from fusion.settings.guest_faults import HANG_DETECTED_S, GuestFaultResponse
from fusion.spec import ClusterSpec, Datacenter, IsolationResponse, StorageFault, VmSpec
from fusion.storage.local_copies import Replicas
from fusion.vms.boot_needs import all_needed, boot_cycles, format_cycle


class Sort(StrEnum):
    """Sorts of weaknesses, by what would help."""

    LOST = "lost volumes"
    OLD_COPY = "old copy"  # a restart from a copy loses writes
    ONE_RACK = "one rack"  # all hosts of a cluster are in it
    NETWORK = "management network"  # without it, all hosts stop their VMs
    MONITORS = "monitors"  # of a pool; too few are left
    COPIES = "copies"  # a pool has too few left
    NO_QUORUM = "no quorum"
    CYCLE = "cycle of needs"  # guests wait for each other
    EARLY_START = "start before storage"  # it is given up before an array answers
    START_ORDER = "order of starts"  # a guest gives up before the VMs that it needs work
    MANAGEMENT = "management"  # it is down with the VMs of the VRM, and restarts need it
    TOGETHER = "together"  # VMs that replace each other are on one host, or in one rack
    ONE_ARRAY = "one array"  # or they are on one array
    LOCAL = "local datastore"  # it binds the VM to its host
    NO_HOST = "no host"  # no other host suits the VM, however empty it is
    NONE_LEFT = "none left"  # all hosts of a cluster have failed
    NO_ROOM = "no room"
    STANDBY = "host on standby"  # it has room, but has to boot first
    PRIORITY = "priority"  # others take the room first
    WATCHDOG = "watchdog"  # it resets a host with VMs that nothing restarts
    HA = "ha"  # it is off
    QUEUE = "queue"  # others restart first
    STORAGE_FAULT = "storage fault"
    UNREACHABLE = "unreachable"  # it runs again, where users do not reach it
    ISOLATION = "isolation"
    ARRAY = "array"
    ONE_SWITCH = "one switch"  # VMs that replace each other are behind it, and others are not
    UPLINK = "uplink"
    SWITCH = "switch"
    DATASTORE = "datastore"
    NEED = "need"  # a guest waits for a VM that is down, or boots
    GUEST = "guest"  # nobody restarts it
    STALL = "stall"  # of a pool
    SLOW = "slow"  # it takes long to boot
    ALONE = "alone"  # there is no second VM that an operator's mistake would spare
    NO_VRM = "no VRM"
    # Only experiments have the next six; see ``failed_parts``.
    ALL_HOSTS = "all hosts"  # of a cluster fail together
    STORAGE_PATH = "storage network"  # no host reaches the storage
    USER_PATH = "VM network"  # users reach no host
    WITNESS = "witness"  # it is away when a pair or a cluster needs its vote
    FEW_DOMAINS = "few failure domains"  # no spread of a group survives the loss of each
    SNAPSHOT = "snapshot"  # it needs space in a datastore that is full
    OTHER = "other"


@dataclass(frozen=True, slots=True)
class Reason:
    """Reason why a service is down. Reasons of one ``sort`` ``about`` the same have one remedy.

    A lost quorum lacks the votes of the hosts ``lost``. With ``autostart``, that key would bring
    back a VM that stays off. If it ``needs_ha``, the usual remedy helps only together with that.
    A ``remedy`` replaces the usual one. Room for all VMs of one ``place`` is a remedy of its own.
    """

    sort: Sort
    about: str
    text: str = ""
    lost: frozenset[str] = frozenset()
    autostart: bool = False
    needs_ha: bool = False
    remedy: str = ""
    cause: WaitCause = WaitCause.NO_ANSWER
    place: str = ""


#: Sorts that are about the VM that waits.
_ABOUT_VM = {
    WaitCause.TAKEOVER: Sort.SLOW,
    WaitCause.STANDBY_TAKEOVER: Sort.SLOW,
    WaitCause.MEMBER_TAKEOVER: Sort.SLOW,
    WaitCause.ARRAY_TAKEOVER: Sort.SLOW,
    WaitCause.DETECTION: Sort.SLOW,
    WaitCause.FENCING: Sort.SLOW,
    WaitCause.ISOLATION_DELAY: Sort.SLOW,
    WaitCause.STORAGE_DELAY: Sort.SLOW,
    WaitCause.HOST_BOOT: Sort.SLOW,
    WaitCause.ARRAY_BOOT: Sort.SLOW,
    WaitCause.CONTROLLER_BOOT: Sort.SLOW,
    WaitCause.START_DELAY: Sort.SLOW,
    WaitCause.START_TURN: Sort.SLOW,
    WaitCause.CONTAINER_MOVE: Sort.SLOW,
    WaitCause.GUEST_BOOT: Sort.SLOW,
    WaitCause.START_TIMEOUT: Sort.EARLY_START,
    WaitCause.MISSED_NEEDS: Sort.START_ORDER,
    WaitCause.QUEUE: Sort.QUEUE,
    WaitCause.HOST_DOWN: Sort.ALONE,
    WaitCause.ORDER: Sort.ALONE,
    WaitCause.NO_ROOM: Sort.NO_ROOM,
    WaitCause.NO_HOST: Sort.NO_HOST,
    WaitCause.VOLUME_LOST: Sort.LOST,
}

#: Sorts that are about the datastore for which it waits.
_ABOUT_DATASTORE = {
    WaitCause.POOL_STALL: Sort.STALL,
    WaitCause.POOL_BLOCKED: Sort.COPIES,
    WaitCause.DATASTORE_FULL: Sort.DATASTORE,
}

_OF_ARRAYS = ((PartyRole.ARRAY,), (PartyRole.ARRAY_NODE,))
_CUT_OFF = (WaitCause.ISOLATED, WaitCause.NO_STORAGE, WaitCause.NO_NETWORK)
_WITHOUT_HOST = (
    WaitCause.HOST_DOWN,
    WaitCause.HOST_BOOT,
    WaitCause.NO_HOST,
    WaitCause.HA_OFF,
    WaitCause.ISOLATED,
)


def reason_of(wait: Wait, faults: Collection[FaultKind], datacenter: Datacenter) -> Reason:
    """Return the sort of a wait during ``faults``, by its cause and the settings of its VM."""
    reason = Reason(_ABOUT_VM.get(wait.cause, Sort.OTHER), wait.vm)
    if wait.cause is WaitCause.BOOT_NEEDS:
        reason = _of_needs(wait, datacenter)
    elif wait.cause in _ABOUT_DATASTORE:
        reason = Reason(_ABOUT_DATASTORE[wait.cause], wait.subject)
    elif vm := next((it.spec for it in datacenter.vms if it.spec.name == wait.vm), None):
        cluster = next(each for each in datacenter.clusters if each.name == vm.cluster)
        reason = _by_faults(wait, faults) or _by_settings(wait, vm, cluster, datacenter) or reason
    return replace(reason, cause=wait.cause)


def _of_needs(wait: Wait, datacenter: Datacenter) -> Reason:
    """Return the reason of a guest that waits for other VMs."""
    specs = {vm.spec.name: vm.spec for vm in datacenter.vms}
    own = [wait.vm] if wait.vm in specs else []
    awaited = all_needed(own, lambda vm: specs[vm].boot_needs, specs)
    for cycle in boot_cycles([*specs.values()], datacenter.manager, vms_with_ha(datacenter)):
        if wait.is_open and not awaited.isdisjoint(cycle.vms):
            return Reason(Sort.CYCLE, cycle.vms[0], format_cycle(cycle))
    return Reason(Sort.NEED, wait.subject)


def _by_faults(wait: Wait, faults: Collection[FaultKind]) -> Reason | None:
    """Return the reason if it depends on which part has failed."""
    mechanisms = {kind.spec.mechanism for kind in faults}
    if wait.cause is WaitCause.NO_STORAGE and any(it.spec.targets in _OF_ARRAYS for it in faults):
        return Reason(Sort.ARRAY, wait.subject)
    if wait.key == TRUNK_KEY:
        return Reason(Sort.SWITCH, "", remedy=f"add the VLAN to the trunk, since {wait.detail}")
    if wait.cause is WaitCause.NO_NETWORK and FaultMechanism.PORT in mechanisms:
        return Reason(Sort.ALONE, "")
    return of_wiring(faults) if wait.cause in _CUT_OFF else None


def of_wiring(faults: Collection[FaultKind]) -> Reason | None:
    """Return the reason for hosts that are cut off, if a switch or an uplink has failed."""
    if all(kind.spec.mechanism is not FaultMechanism.UPLINK for kind in faults):
        return None
    of_switch = any(kind.spec.targets_only(PartyRole.PHYSICAL_SWITCH) for kind in faults)
    return Reason(Sort.SWITCH if of_switch else Sort.UPLINK, "")


def _by_settings(
    wait: Wait, vm: VmSpec, cluster: ClusterSpec, datacenter: Datacenter
) -> Reason | None:
    """Return the reason if it depends on the file."""
    needs_ha = not ha_restarts(vm, cluster)
    has_one_copy = bool(vm.local_host) and not Replicas(datacenter).other_hosts(vm)
    match wait.cause:
        case cause if cause in _WITHOUT_HOST and has_one_copy:
            return Reason(Sort.LOCAL, vm.name)
        case WaitCause.ISOLATED | WaitCause.NO_STORAGE if vm.only_host:
            return Reason(Sort.NO_HOST, vm.name)
        case WaitCause.NO_STORAGE if cluster.storage_fault is StorageFault.WAIT:
            return Reason(Sort.STORAGE_FAULT, cluster.name, needs_ha=needs_ha)
        case WaitCause.ISOLATED if _leaves_running(cluster, needs_ha=needs_ha):
            return Reason(Sort.ISOLATION, cluster.name, needs_ha=needs_ha)
        case (
            WaitCause.HA_OFF
            | WaitCause.ISOLATED
            | WaitCause.NO_STORAGE
            | WaitCause.HOST_DOWN
            | WaitCause.HOST_BOOT
        ) if needs_ha:
            return Reason(Sort.HA, vm.name if cluster.ha else f"cluster {cluster.name}")
        case WaitCause.NO_STORAGE:  # the cluster would restart it, and that has not helped
            return Reason(Sort.STORAGE_FAULT, cluster.name)
        case WaitCause.GUEST_FAULT if _is_shorter_than_a_restart(wait, vm):
            return Reason(Sort.ALONE, "")
        case WaitCause.GUEST_FAULT:
            stays_down = vm.on_guest_fault in (GuestFaultResponse.LEAVE, GuestFaultResponse.STOP)
            return Reason(Sort.GUEST if stays_down else Sort.SLOW, vm.name)
        case WaitCause.QUEUE if wait.other_key:  # the steps are wanted
            return Reason(Sort.SLOW, vm.name)
        case WaitCause.NO_QUORUM:
            return Reason(Sort.NO_QUORUM, cluster.name)
        case WaitCause.MANAGEMENT:
            return Reason(Sort.MANAGEMENT, "")
        case WaitCause.VRM_DOWN:
            return Reason(Sort.NO_VRM, "VRM")
    return None


def _is_shorter_than_a_restart(wait: Wait, vm: VmSpec) -> bool:
    """Return whether ``wait`` is a stun that a restart of the guest would only prolong."""
    restart_s = HANG_DETECTED_S + vm.limited_boot_s
    return wait.key == STUN_KEY and wait.to_s - wait.from_s <= restart_s


def _leaves_running(cluster: ClusterSpec, *, needs_ha: bool) -> bool:
    """Return whether the response to isolation is to blame. With a quorum, HA alone would help."""
    stops = cluster.isolation_response is IsolationResponse.STOP
    return not stops and not (needs_ha and cluster.quorum is not None)
