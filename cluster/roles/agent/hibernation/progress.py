"""Progress and outcome of an order to hibernate or to wake a VM."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

from cluster.rpc.v1 import agent_pb2 as pb
from fusion.base.reasons import is_lack_of_room


@dataclass(slots=True, eq=False)
class OrderProgress:
    """Figures of an order, as ``ImageOrderProgress`` describes them."""

    done_bytes: int = 0
    total_bytes: int = 0
    deciding: bool = False
    outcome: pb.ImageOrderOutcome.ValueType = pb.IMAGE_ORDER_OUTCOME_UNSPECIFIED
    epoch: int = 0
    reason: str = ""
    paused_s: float = 0.0
    ended: asyncio.Event = field(default_factory=asyncio.Event)

    def succeed(self, epoch: int) -> None:
        """Record that the VM is hibernated, or awake, at ``epoch``."""
        self.outcome, self.epoch = pb.IMAGE_ORDER_OUTCOME_DONE, epoch
        self.ended.set()

    def fail(self, epoch: int, reason: str) -> None:
        """Record that the order had no effect; the VM has ``epoch``."""
        self.outcome, self.epoch = pb.IMAGE_ORDER_OUTCOME_FAILED, epoch
        self.reason = reason
        self.ended.set()

    def message(self) -> pb.ImageOrderProgress:
        return pb.ImageOrderProgress(
            outcome=self.outcome,
            epoch=self.epoch,
            reason=self.reason,
            lacks_room=is_lack_of_room(self.reason),
            done_bytes=self.done_bytes,
            total_bytes=self.total_bytes,
            deciding=self.deciding,
            paused_s=self.paused_s,
        )
