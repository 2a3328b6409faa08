"""Figures of a pair, measured by its primary."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.rpc.v1 import agent_pb2 as pb
from fusion.availability.fault_tolerance.overhead import Overhead

#: Weight of the newest value in a mean.
NEWEST = 0.1


@dataclass(slots=True)
class Figures:
    """Recent means over checkpoints."""

    checkpoints: int = 0
    pause_s: float = 0.0
    lasting_s: float = 0.0  # from the end of an interval until the acknowledgement

    def add(self, began_s: float, acknowledged_s: float, pause_s: float) -> None:
        """Add a checkpoint."""
        weight = NEWEST if self.checkpoints else 1.0
        self.checkpoints += 1
        self.pause_s += weight * (pause_s - self.pause_s)
        self.lasting_s += weight * (acknowledged_s - began_s - self.lasting_s)

    def message(self, expected: Overhead, slowdown: float) -> pb.PairFigures:
        """Return the figures of a pair, with what is ``expected`` of intervals without output, and
        with the ``slowdown`` of its guest.
        """
        whole_s = max(expected.interval_s, self.lasting_s)
        return pb.PairFigures(
            checkpoints=self.checkpoints,
            interval_s=whole_s,
            pause_s=self.pause_s,
            latency_s=whole_s / 2 + self.lasting_s,
            slowdown=slowdown,
            wire_bytes_s=expected.wire_bytes_s,
        )
