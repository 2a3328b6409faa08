"""Functions of physical network cards, which SR-IOV divides among VMs (white paper 3.5.2)."""

from __future__ import annotations

from fusion.settings.vnics import VnicKind
from fusion.spec import HostSpec, VmSpec

#: Functions of one physical card.
PER_CARD = 64


def functions_of(host: HostSpec) -> int:
    """Return the functions that all cards of a host have. It has one card at least."""
    return PER_CARD * max(len(host.nics), 1)


def functions_needed(vm: VmSpec) -> int:
    """Return the functions that a VM needs: one for each of its SR-IOV cards."""
    return sum(card.kind is VnicKind.SR_IOV for card in vm.vnics) if vm.vnics else 0
