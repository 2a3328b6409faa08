"""Names and patterns of VMs, after some VMs were renamed or left out, and others were added."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from cluster.files.datacenter.expansion.vm_plans import ALL
from fusion.base.name_index import NameIndex


class Followed(NamedTuple):
    """The ``patterns`` that select the ``remaining`` VMs of a reference that ``lost`` some."""

    patterns: list[str]
    remaining: list[str]
    lost: list[str]


class References:
    """Rewrites references so that they select the same VMs as before, as far as these remain.

    ``select`` returns the VMs that a pattern selected. ``name_of`` has the new names of those that
    remain, and ``strangers`` are the VMs that no pattern could select before. Without ``groups``,
    patterns of groups such as ``web-{}`` no longer select anything.
    """

    def __init__(
        self,
        select: Callable[[str], Sequence[str]],
        name_of: Mapping[str, str],
        strangers: Iterable[str],
        *,
        groups: bool,
    ) -> None:
        self._select, self._name_of, self._has_groups = select, name_of, groups
        renamed = (new for old, new in name_of.items() if new != old)
        self._strangers = NameIndex([*strangers, *renamed])

    def follow(self, patterns: Iterable[str]) -> Followed:
        """Return the reference; a pattern stays as it is written wherever it can."""
        written: list[str] = []
        selected: dict[str, None] = {}
        for pattern in patterns:
            before = self._select(pattern)
            selected |= dict.fromkeys(before)
            after = [self._name_of[vm] for vm in before if vm in self._name_of]
            is_renamed = any(self._name_of.get(vm, vm) != vm for vm in before)
            stays = (after or not before) and not is_renamed and self._is_still_exact(pattern)
            written += [pattern] if stays else after
        remaining = [self._name_of[vm] for vm in selected if vm in self._name_of]
        lost = [vm for vm in selected if vm not in self._name_of]
        return Followed(list(dict.fromkeys(written)), remaining, lost)

    def any_of(self, pattern: str) -> str:
        """Return one pattern for the remaining VMs, of which any will do; empty if none remains."""
        remaining = self.follow([pattern]).remaining
        if any(fnmatchcase(vm, pattern) for vm in remaining):
            return pattern
        return next(iter(remaining), "")

    def _is_still_exact(self, pattern: str) -> bool:
        if "{" in pattern:
            return self._has_groups
        return not self._strangers.places_of("*" if pattern == ALL else pattern)
