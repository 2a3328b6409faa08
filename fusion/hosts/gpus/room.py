"""Hosts that have the GPU of a VM, and the number that is free there."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from fusion.arrays import Ints
from fusion.spec import HostSpec, VmSpec

#: Free GPUs of a host in a cluster for which no GPUs are configured.
UNLIMITED = 1 << 30


def listed(hosts: Iterable[HostSpec]) -> frozenset[str]:
    """Return the clusters for which GPUs are configured. Others have any GPU that a VM names."""
    return frozenset(host.cluster for host in hosts if host.gpus is not None)


def has_gpu(host: HostSpec, spec: VmSpec) -> bool:
    """Return whether ``host`` has a GPU of the model and kind that ``spec`` names."""
    gpus = host.gpus
    if gpus is None or gpus.model != spec.gpu:
        return False
    return (gpus.shared if spec.gpu_shared else gpus.passthrough) > 0


def gpus_needed(spec: VmSpec) -> int:
    """Return the number of GPUs that a VM has alone."""
    return int(bool(spec.passthrough_gpu))


def gpus_of(hosts: Sequence[HostSpec]) -> Ints:
    """Return the number of GPUs that each host can pass through ``[H]``."""
    known = listed(hosts)
    return np.array(
        [
            UNLIMITED if host.cluster not in known else host.gpus.passthrough if host.gpus else 0
            for host in hosts
        ],
        dtype=np.int64,
    )
