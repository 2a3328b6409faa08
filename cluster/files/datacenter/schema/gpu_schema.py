"""GPUs of hosts in the datacenter file."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Limits
from cluster.files.datacenter.schema.values import Whole
from fusion.errors import InvalidInput

_Count = Annotated[Whole, Limits(0, 64)]


class Gpus(Entry):
    model: Annotated[str, Limits(1, 64)]
    """GPU model, such as `a40`."""
    passthrough: _Count = 0
    """Number of passthrough GPUs, each dedicated to one VM."""
    shared: _Count = 0
    """Number of GPUs shared between VMs."""

    def check(self) -> None:
        if not self.passthrough + self.shared:
            raise InvalidInput(
                "the number of GPUs is missing; for example, passthrough: 2, shared: 1"
            )
