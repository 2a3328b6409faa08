"""Traffic between VMs as configured: which VM sends what to which other one."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RequestSpec:
    """Requests of the VM ``sender`` to TCP ``port`` of ``receiver``, one every ``every_s``.

    ``traffic`` is the name of the entry of the file. A request without an answer after
    ``time_limit_s`` is lost.
    """

    traffic: str
    sender: str
    receiver: str
    port: int
    every_s: float = 1.0
    time_limit_s: float = 2.0
    request_bytes: int = 1024
    response_bytes: int = 16384


@dataclass(frozen=True, slots=True)
class TransferSpec:
    """Bulk data from the VM ``sender`` to TCP ``port`` of ``receiver``, as fast as possible.

    It ends after ``size_bytes``, and never exceeds ``rate_bps``.
    """

    traffic: str
    sender: str
    receiver: str
    port: int
    rate_bps: float = math.inf
    size_bytes: float = math.inf
    packet_bytes: int = 1500


@dataclass(frozen=True, slots=True)
class Traffic:
    """All traffic between VMs. Indexes of requests and of transfers are their permanent numbers."""

    requests: tuple[RequestSpec, ...] = ()
    transfers: tuple[TransferSpec, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.requests or self.transfers)


@dataclass(frozen=True, slots=True)
class TrafficIndex:
    """Traffic by VM, made once for all hosts.

    ``requests_of`` has the numbers of the requests that each VM sends, and ``partners`` the VMs
    with which it exchanges anything. ``intervals_s`` are those of requests, each once.
    """

    requests_of: Mapping[str, Sequence[int]]
    partners: Mapping[str, Sequence[str]]
    intervals_s: Sequence[float]

    @staticmethod
    def of(traffic: Traffic) -> TrafficIndex:
        """Return the index of ``traffic``."""
        requests_of: dict[str, list[int]] = {}
        for number, request in enumerate(traffic.requests):
            requests_of.setdefault(request.sender, []).append(number)
        partners: dict[str, dict[str, None]] = {}
        ends = [(each.sender, each.receiver) for each in traffic.requests]
        ends += [(each.sender, each.receiver) for each in traffic.transfers]
        for sender, receiver in ends:
            partners.setdefault(sender, {})[receiver] = None
            partners.setdefault(receiver, {})[sender] = None
        return TrafficIndex(
            requests_of,
            {vm: tuple(others) for vm, others in partners.items()},
            tuple(dict.fromkeys(request.every_s for request in traffic.requests)),
        )


NO_TRAFFIC = TrafficIndex({}, {}, ())


def pairs(senders: Sequence[str], receivers: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield each sender with one of the receivers, in turn.

    A VM that would send to itself sends to the next receiver. Where there is no other, it is left
    out.
    """
    for index, sender in enumerate(senders):
        for turn in (index, index + 1):
            receiver = receivers[turn % len(receivers)]
            if receiver != sender:
                yield sender, receiver
                break
