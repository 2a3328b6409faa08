"""Fair shares of the GPUs that the VMs of a host use together."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.hosts.compute.sharing import share_cpu


def fair_shares(gpus: Ints, host_row: Ints, wanted: Floats) -> Floats:
    """Return what each VM gets of one GPU ``[N]``, of ``wanted`` by its guest.

    ``gpus`` is the number of shared ones on each host ``[H]``. Who wants less than an equal share
    gets it all, and the others have equal parts of the rest. A guest uses one GPU at a time.
    """
    return share_cpu(
        gpus.astype(np.float64),
        host_row,
        demand_mhz=np.minimum(wanted, 1.0),
        limit_mhz=None,
        reservation_mhz=np.zeros(len(wanted)),
        shares=np.ones(len(wanted)),
    ).granted_mhz
