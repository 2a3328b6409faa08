"""Products that keep copies on the disks of hosts, with what is assumed of each."""

from __future__ import annotations

import re
from typing import NamedTuple

from fusion.storage.pool_spec import PoolKind


class Product(NamedTuple):
    name: str
    #: Kind of pool that models it.
    like: PoolKind
    copies: int
    #: With fewer hosts in the export, its datastore is imported as an array.
    least_hosts: int
    has_raw_sizes: bool = False  # exports count each copy


VSAN = Product("vSAN", PoolKind.VSAN, copies=2, least_hosts=2, has_raw_sizes=True)
CEPH = Product("Ceph", PoolKind.CEPH, copies=3, least_hosts=3)
FUSIONSTORAGE = Product("FusionStorage", PoolKind.FUSIONSTORAGE, copies=3, least_hosts=3)
NUTANIX = Product("Nutanix", PoolKind.FUSIONSTORAGE, copies=2, least_hosts=3)

#: Words for erasure coding in the name of a pool or of a storage policy.
ERASURE_CODING = re.compile(r"erasure|raid[-_ ]?[56]|(?<![a-z0-9])ec(?:pool)?(?![a-z])", re.I)
