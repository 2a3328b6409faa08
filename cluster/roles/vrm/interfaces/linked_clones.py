"""Interface to linked clones, whose disks read the image of another VM."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

from cluster.roles.vrm.inventory.records import Vm, VmOperation


class LinkedClones(ABC):
    """Links between clones and their images. See ``clones/links.py``."""

    @abstractmethod
    def is_linked(self, vm: Vm) -> bool:
        """Return whether ``vm`` is a linked clone."""

    @abstractmethod
    def has_linked_clones(self, vm: Vm) -> bool:
        """Return whether other VMs read an image of ``vm``."""

    @abstractmethod
    def is_outdated(self, vm: Vm) -> bool:
        """Return whether ``vm`` needs ``update`` before it starts: its template has changed."""

    @abstractmethod
    async def update(self, starts: Sequence[VmOperation]) -> Mapping[int, str]:
        """Link outdated VMs to the current image of their template, before hosts get them.

        Return the reasons why some of them can't start, by VM number.
        """


class NoLinkedClones(LinkedClones):
    """Stand-in until the parts for clones are built."""

    def is_linked(self, vm: Vm) -> bool:
        return False

    def has_linked_clones(self, vm: Vm) -> bool:
        return False

    def is_outdated(self, vm: Vm) -> bool:
        return False

    async def update(self, starts: Sequence[VmOperation]) -> Mapping[int, str]:
        return {}
