"""Size from which a datacenter counts as a large estate."""

from __future__ import annotations

from fusion.spec import Datacenter

#: Number of VMs from which a survey takes minutes.
LARGE_ESTATE_VMS = 200


def is_large(datacenter: Datacenter) -> bool:
    """Return whether ``datacenter`` has so many VMs that the cost of simulating it matters."""
    return len(datacenter.vms) >= LARGE_ESTATE_VMS
