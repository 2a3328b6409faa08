"""Random action of an operator, and the interface of the parts that perform some kinds of them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import ClassVar, Protocol

from cluster.runtime.network import Network


@dataclass(frozen=True, slots=True)
class OperatorAction:
    """One action as it was drawn, independent of the VMs that exist."""

    kind: str
    request_id: str
    pick: float  # choice of the VM, as a share of all
    amount: float  # size, as a share of the usual one
    weight: float  # CPU shares, likewise


class OrdersPart(Protocol):
    """Performs the actions of one capability. ``KINDS`` are weighted."""

    KINDS: ClassVar[Mapping[str, int]]

    def __init__(self, network: Network) -> None: ...

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        """Perform ``action`` on ``vm``; return the names of new VMs.

        Each call is answered within ``limit_s``. Raises ``AioRpcError``.
        """
        ...
