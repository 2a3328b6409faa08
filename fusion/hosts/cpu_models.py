"""Compatibility of processor generations: VMs can migrate to one that has all instructions."""

from __future__ import annotations

from functools import lru_cache

#: Server generations of each vendor. Each has all instructions of those before it, as listed in
#: QEMU's models. Cooper Lake is left out, since neither it nor Ice Lake has all instructions of the
#: other.
_LINES = (
    "nehalem westmere sandybridge ivybridge haswell broadwell skylake cascadelake icelake"
    " sapphirerapids emeraldrapids graniterapids",
    "naples rome milan genoa turin",
    "kunpeng916 kunpeng920",
)

_RANK = {
    generation: (line, rank)
    for line, generations in enumerate(_LINES)
    for rank, generation in enumerate(generations.split())
}


@lru_cache(1024)  # it is asked for each pair of hosts in every plan
def has_all_of(generation: str, required: str) -> bool:
    """Return whether processors of ``generation`` have all instructions of ``required``.

    Case, spaces and punctuation are ignored. An unknown generation is compatible only with itself.
    """
    generation, required = plain(generation), plain(required)
    if generation == required:
        return True
    line, rank = _RANK.get(generation, (-1, 0))
    required_line, required_rank = _RANK.get(required, (-2, 0))
    return line == required_line and rank >= required_rank


def in_use(started_with: str, offered: str) -> str:
    """Return the generation whose instructions a running guest may use where ``offered`` applies.

    A guest keeps the features that it was powered on with. If these are unknown, it may use all.
    """
    return started_with if has_all_of(offered, started_with) else offered


def plain(name: str) -> str:
    """Return the name of a generation without case, blanks and punctuation."""
    return "".join(character for character in name.casefold() if character.isalnum())
