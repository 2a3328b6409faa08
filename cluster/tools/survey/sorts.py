"""Sorts of weaknesses, and the reason why a service is down."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class Sort(StrEnum):
    """Sorts of weaknesses, by what would help."""

    LOST = "lost volumes"
    ONE_RACK = "one rack"  # all hosts of a cluster are in it
    NETWORK = "management network"  # without it, all hosts stop their VMs
    MONITORS = "monitors"  # of a pool; too few are left
    COPIES = "copies"  # a pool has too few left
    NO_QUORUM = "no quorum"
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
    GUEST = "guest"  # nobody restarts it
    STALL = "stall"  # of a pool
    SLOW = "slow"  # it takes long to boot
    ALONE = "alone"  # there is no second VM that an operator's mistake would spare
    NO_VRM = "no VRM"
    OTHER = "other"


@dataclass(frozen=True, slots=True)
class Reason:
    """Reason why a service is down. Reasons of one ``sort`` ``about`` the same have one remedy.

    A lost quorum lacks the votes of the hosts ``lost``. With ``autostart``, that key would bring
    back a VM that stays off. If it ``needs_ha``, the usual remedy helps only together with that.
    A ``remedy`` replaces the usual one.
    """

    sort: Sort
    about: str
    text: str
    lost: frozenset[str] = frozenset()
    autostart: bool = False
    needs_ha: bool = False
    remedy: str = ""
