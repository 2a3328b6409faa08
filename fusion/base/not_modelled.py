"""Clauses on subjects that users ask about and that the model lacks, each with the nearest thing.

Files, orders and commands all refuse unknown words. A similar spelling would mislead here:
``vm restore`` is close to ``vm resume``.
"""

from __future__ import annotations

import re

BACKUPS = (
    "backups and restores from them are not modelled; the closest options are 'vm snapshot "
    "restore', a failover to a second site (site_groups), and guest_hang with lasts for a backup "
    "stun"
)
REPLICATION = (
    "replication between VMs is not modelled, so lost commits can't be measured; the closest "
    "option is rpo_s with replicated disks (storage.local.replication)"
)
HYPER_V = (
    "Hyper-V is not modelled; the closest option is platform: proxmox, with quorum: {arbiter: "
    "true} on the cluster as its witness"
)
STRETCHED_POOL = (
    "a stretched Ceph or vSAN cluster is not modelled; the closest options are domain: rack with "
    "one rack per copy, and a mirrored array (standby: true)"
)
SINGLE_DISKS = (
    "individual disks are not modelled; the closest option is losing a host with all of its disks"
)

#: Patterns of words in lower case, with single spaces between them.
_SUBJECTS = {
    r"\b(back ?ups?|veeam|vzdump|pbs)\b": BACKUPS,
    r"^((vm|volume|disk|file|data) )?restor(e[sd]?|ing)\b(?! priority)": BACKUPS,
    r"\b(lost (commits?|transactions?)|(commits|transactions) lost)\b|^commits?$": REPLICATION,
    r"\b(replication|replica|wal) (lag|delay)\b": REPLICATION,
    r"\b(hyper ?v|azure (stack|local)|scvmm)\b": HYPER_V,
}

#: Words for a pool that keeps several copies in each of two rooms, with a vote elsewhere.
_OF_STRETCHING = re.compile(r"stretch|metro|tie.?breaker|datacent|site|arbiter|witness|qdevice")

#: Here, the word means a spare part.
_SPARE_PART = re.compile(r"\bbackup (switch|uplink|link|nic|network|path|power|host|node|vrm)s?\b")


def not_modelled(written: str) -> str:
    """Return the clause on the subject that ``written`` names; empty if it names none."""
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", written[:100]).lower()
    words = _SPARE_PART.sub("", " ".join(re.findall(r"[a-z]+", spaced)))
    return next((clause for pattern, clause in _SUBJECTS.items() if re.search(pattern, words)), "")


def means_stretching(written: str) -> bool:
    """Return whether a key or value that a pool does not have asks for a stretched cluster."""
    return _OF_STRETCHING.search(written[:100].lower()) is not None
