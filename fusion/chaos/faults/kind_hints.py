"""Hints on a kind of fault that does not exist.

The closest spelling can be a different failure: ``host_failure`` is close to ``uplink_failure``. So
a hint goes by what the words name, and by spelling only for a slip of the keyboard.
"""

from __future__ import annotations

import re
from difflib import get_close_matches

from fusion.base.not_modelled import not_modelled
from fusion.chaos.faults.kinds import FaultKind

CUT_FROM_STORAGE = "to cut a host off from its storage, use partition with planes: storage"
_PLANNED_WORK = (
    "planned work takes one operation to start it and one to end it, such as orders: [{at: 30s, "
    "enter_maintenance: HOST}, {at: 8m, exit_maintenance: HOST}]"
)

_PLACES = {"rack", "room", "zone"}
_PLANNED = {"drain", "maintenance", "evacuate", "migrate", "migration", "vmotion", "patch"}
_DISKS = {"osd", "ssd", "drive"}
_SLOW = {"slow", "latency", "delay", "degraded"}
_STORAGE = {"storage", "array", "san", "nas", "datastore", "disk", "io"}
_CUT = re.compile(r"\b(cut|disconn|detach|unplug|isolat|partition|unreach|access|connect)")
_STORAGE_PATH = re.compile(r"\b(apd|pdl|hba|(storage|san|fc|iscsi) (link|path|network))")
_GUESTS = {"vm", "pod", "container", "instance", "process", "service", "app", "db", "database"}

#: Words for what fails, and the beginnings of the kinds for it. The first match counts.
_SUBJECTS = (
    ("partition isolation isolate isolated split", ("partition",)),
    ("latency delay", ("slow_link",)),
    ("mtu jumbo", ("mtu_mismatch",)),
    ("packet", ("lossy_link",)),
    ("switch", ("switch",)),
    ("uplink nic cable", ("uplink", "slow_uplink")),
    ("network net link", ("partition", "slow_link", "lossy_link", "bandwidth", "flapping")),
    ("nas nfs filer", ("array_crash", "array_hang")),
    ("storage array san datastore disk", ("array_crash", "array_hang", "full_", "disk_loss")),
    ("vrm vcenter manager", ("vrm_crash", "vrm_hang")),
    ("site datacenter", ("site",)),
    ("cpu memory stress", ("guest_memory", "load_burst")),
    ("panic", ("host_crash", "guest_crash")),
    ("guest bsod", ("guest_crash", "guest_hang")),
    ("reboot restart reset", ("reboot",)),
    ("power", ("power_off",)),
    ("hang freeze", ("host_hang",)),
    ("host node server esx esxi crash kill psod", ("host_crash",)),
)


def kind_hint(written: str, of_rack: str) -> str:
    """Return the end of a sentence about ``written``; ``of_rack`` is the way to select a rack."""
    words = _words(written)
    if lacking := not_modelled(written):
        return lacking
    if _PLACES.intersection(words):
        return f"for a whole rack, use host_crash with {of_rack}"
    if advice := order_hint(written):
        return advice
    if _DISKS.intersection(words):
        return "single disks are not modelled; disk_loss destroys all of a host's disks"
    if _SLOW.intersection(words) and _STORAGE.intersection(words):
        return "for slow storage, use slow_link with the array as the target and latency: 200ms"
    if _STORAGE.intersection(words) and _CUT.search(" ".join(words)):
        return CUT_FROM_STORAGE
    if _STORAGE_PATH.search(" ".join(words)):
        return "for storage paths, use slow_link, lossy_link or partition with planes: storage"
    if not {"host", "node"}.intersection(words):
        words = ["guest" if word in _GUESTS else word for word in words]  # vm is too close to vrm
    kinds = [kind.value for kind in FaultKind]
    meant = get_close_matches("_".join(words), kinds, n=1, cutoff=0.85)
    for subjects, beginnings in _SUBJECTS:
        if not meant and set(words).intersection(subjects.split()):
            meant = [kind for kind in kinds if kind.startswith(beginnings)]
    if len(meant) == 1:
        return f"did you mean {meant[0]}?"
    if not meant:
        return f"use one of {', '.join(kinds)}; see 'fusion docs faults'"
    cut = f" Or, {CUT_FROM_STORAGE}" if FaultKind.ARRAY_CRASH in meant else ""
    return f"did you mean {' or '.join(_with_effect(FaultKind(each)) for each in meant)}?{cut}"


def order_hint(written: str) -> str:
    """Return advice if ``written`` names an order rather than a fault; empty otherwise."""
    words = _words(written)
    if _PLACES.intersection(words):
        return ""
    if _PLANNED.intersection(words):
        return _PLANNED_WORK
    if "failover" in words and {"site", "dr"}.intersection(words):
        return (
            "that is an operation on one of the site_groups, such as orders: [{fail_over: GROUP}]"
        )
    return ""


def _words(written: str) -> list[str]:
    return re.findall(r"[a-z]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", written[:100]).lower())


def _with_effect(kind: FaultKind) -> str:
    """Return ``kind`` with the beginning of its effect, since a name is too little to choose by."""
    effect = re.split(":|,(?! and)", kind.spec.effect)[0].replace("`", "'")
    return f"{kind} ({effect})"
