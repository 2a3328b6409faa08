"""Kinds of virtual network cards."""

from __future__ import annotations

from enum import StrEnum


class VnicKind(StrEnum):
    """Kind of a virtual network card (white paper 3.5.1, 3.5.2); all of them can migrate."""

    VIRTIO = "virtio"
    VMDQ = "vmdq"
    SR_IOV = "sr-iov"
    EMULATED = "emulated"  # such as Intel's e1000, for guests without drivers of their own
