"""Requests of one instant between the VMs of two processes, in columns."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from cluster.roles.agent.networks.port_exchanges import Sizes
from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from fusion.arrays import Bools, Floats, Ints, places
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason
from fusion.settings.traffic import RequestSpec


@dataclass(slots=True, eq=False)
class Ends:
    """Ports between which requests ``[N]`` travel, and the VMs at the end that is here.

    ``local`` ones stay on one host. The first lease ends at ``leased_until_s`` or later.
    """

    copies: Sequence[VmCopy]
    vm: Ints
    vnic: Ints
    senders: Sequence[Port]
    receivers: Sequence[Port]
    local: Bools
    leased_until_s: float = -math.inf

    @staticmethod
    def of(copies: Sequence[VmCopy], pairs: Sequence[tuple[Port, Port]]) -> Ends:
        """Return the ends of requests between ``pairs`` of ports, one of each at ``copies``."""
        return Ends(
            copies,
            np.array([copy.vm for copy in copies], np.int64),
            np.zeros(len(copies), np.int64),
            [sender for sender, _ in pairs],
            [receiver for _, receiver in pairs],
            np.array([sender.host == receiver.host for sender, receiver in pairs], np.bool_),
        )

    def take(self, rows: Ints) -> Ends:
        kept = rows.tolist()
        return Ends(
            [self.copies[row] for row in kept],
            self.vm[rows],
            self.vnic[rows],
            [self.senders[row] for row in kept],
            [self.receivers[row] for row in kept],
            self.local[rows],
        )

    def able(self, now_s: float) -> list[bool]:
        """Return which of the VMs here may send and answer: not frozen, with valid leases."""
        return [copy.answers(now_s) for copy in self.copies]

    def all_able(self, copies: VmCopies, now_s: float) -> bool:
        """Return whether all of them may, usually without checking each: leases only grow."""
        if copies.frozen():
            return all(self.able(now_s))
        if now_s >= self.leased_until_s:
            self.leased_until_s = min(copy.lease_until_s for copy in self.copies)
        return now_s < self.leased_until_s


@dataclass(frozen=True, slots=True)
class Batch:
    """Requests ``[N]`` of VMs here to VMs of ``process``; empty if nobody would receive them.

    Then ``reasons`` are those for which the switch stops them, ``None`` where it does not.

    ``rows`` are those of the results, and ``requests`` the specifications. ``states`` is the
    version of the VMs here for which it was made.
    """

    process: str
    requests: Sequence[RequestSpec]
    rows: Ints
    pair: bytes  # as in messages
    epoch: bytes
    limit_s: Floats
    sizes: Sizes
    ends: Ends
    states: object
    reasons: Sequence[Reason | None]

    @property
    def gate(self) -> OutputGate | None:
        """Gate in which these requests wait, if their sender is protected."""
        return self.ends.copies[0].gate

    def some(self, wanted: Bools) -> Batch:
        """Return the requests that are ``wanted``."""
        rows = places(wanted)
        if len(rows) == len(self.rows):
            return self
        return Batch(
            self.process,
            [self.requests[row] for row in rows.tolist()],
            self.rows[rows],
            column(numbers(self.pair)[rows]),
            column(numbers(self.epoch)[rows]),
            self.limit_s[rows],
            self.sizes.take(rows),
            self.ends.take(rows),
            self.states,
            [self.reasons[row] for row in rows.tolist()],
        )


def joined(batches: Sequence[Batch]) -> Batch:
    """Return the requests of all ``batches``, at least one, for any process."""
    if len(batches) == 1:
        return batches[0]
    sizes, ends = [batch.sizes for batch in batches], [batch.ends for batch in batches]
    return Batch(
        process="",
        requests=[request for batch in batches for request in batch.requests],
        rows=np.concatenate([batch.rows for batch in batches]),
        pair=b"".join(batch.pair for batch in batches),
        epoch=b"".join(batch.epoch for batch in batches),
        limit_s=np.concatenate([batch.limit_s for batch in batches]),
        sizes=Sizes(
            np.concatenate([each.request_bytes for each in sizes]),
            np.concatenate([each.response_bytes for each in sizes]),
            np.concatenate([each.request_packets for each in sizes]),
            np.concatenate([each.response_packets for each in sizes]),
        ),
        ends=Ends(
            [copy for each in ends for copy in each.copies],
            np.concatenate([each.vm for each in ends]),
            np.concatenate([each.vnic for each in ends]),
            [port for each in ends for port in each.senders],
            [port for each in ends for port in each.receivers],
            np.concatenate([each.local for each in ends]),
        ),
        states=batches[0].states,
        reasons=[reason for batch in batches for reason in batch.reasons],
    )


_NUMBER = np.dtype("<u4")


def column(values: Ints | Sequence[int]) -> bytes:
    """Return a column of numbers for a message."""
    return np.asarray(values, dtype=_NUMBER).tobytes()


def numbers(column: bytes) -> Ints:
    """Return the numbers in a column of a message. Raises ``ValueError`` if it is cut off."""
    return np.frombuffer(column, _NUMBER).astype(np.int64)
