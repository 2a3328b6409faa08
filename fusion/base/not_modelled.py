"""Clauses on subjects that users ask about and that the model lacks, each with the nearest thing.

Files, orders and commands all refuse unknown words. A similar spelling would mislead here:
``vm restore`` is close to ``vm resume``.
"""

from __future__ import annotations

import re

BACKUPS = (
    "backups are not modelled, nor restores from them; the nearest are 'vm snapshot restore', a "
    "failover to a second site (site_groups), and guest_hang with lasts for a backup's stun"
)
REPLICATION = (
    "replication between VMs is not modelled, so lost commits can't be measured; the nearest is "
    "rpo_s with replicated disks (storage.local.replication)"
)
HYPER_V = (
    "Hyper-V is not modelled; the nearest is platform: proxmox, with quorum: {arbiter: true} in a "
    "cluster for its witness"
)

#: Patterns of words in lower case, with single spaces between them.
_SUBJECTS = {
    r"\b(back ?ups?|veeam|vzdump|pbs)\b": BACKUPS,
    r"^((vm|volume|disk|file|data) )?restor(e[sd]?|ing)\b(?! priority)": BACKUPS,
    r"\b(lost (commits?|transactions?)|(commits|transactions) lost)\b|^commits?$": REPLICATION,
    r"\b(replication|replica|wal) (lag|delay)\b": REPLICATION,
    r"\b(hyper ?v|azure (stack|local)|scvmm)\b": HYPER_V,
}

#: Here, the word means a spare part.
_SPARE_PART = re.compile(r"\bbackup (switch|uplink|link|nic|network|path|power|host|node|vrm)s?\b")


def not_modelled(written: str) -> str:
    """Return the clause on the subject that ``written`` names; empty if it names none."""
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", written[:100]).lower()
    words = _SPARE_PART.sub("", " ".join(re.findall(r"[a-z]+", spaced)))
    return next((clause for pattern, clause in _SUBJECTS.items() if re.search(pattern, words)), "")
