"""Bulk transfers between VMs: which of them run, and how much each has left."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.bulk_peers import BulkPeers, PeerOffer
from cluster.roles.agent.networks.bulk_ports import port_key
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.v1 import network_pb2 as pb
from fusion.arrays import some
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.ports import ELSEWHERE, Flow, Offers
from fusion.networks.shaping.published import NO_OFFERS, PeerOffers
from fusion.networks.shaping.settings import LAST_PRIORITY, USUAL_WEIGHT
from fusion.settings.traffic import TransferSpec

#: Longest pause between two requests for locations, in heartbeat intervals.
_LONGEST_PAUSE = 32.0

#: Left of a transfer that has not ended, whatever its receiver has counted.
_LEAST_BITS = 1.0


class _Way(NamedTuple):
    """Ports of a transfer. One can be ``ELSEWHERE``, on a host of the process ``peer``."""

    source: int
    destination: int
    peer: str = ""


class TransferIndex:
    """Transfers by the names of the VMs that send and receive them."""

    def __init__(self, transfers: Sequence[TransferSpec]) -> None:
        self.specs = transfers
        self.sent: dict[str, list[int]] = {}
        self.received: dict[str, list[int]] = {}
        for number, spec in enumerate(transfers):
            self.sent.setdefault(spec.sender, []).append(number)
            self.received.setdefault(spec.receiver, []).append(number)


_last_index = TransferIndex(())


def index_of(transfers: Sequence[TransferSpec]) -> TransferIndex:
    """Return the index of ``transfers``. All processes of a simulated world share it."""
    global _last_index  # noqa: PLW0603 - a cache
    if _last_index.specs is not transfers:
        _last_index = TransferIndex(transfers)
    return _last_index


class BulkTransfers:
    """Starts and stops transfers whenever VMs or their network have changed.

    A transfer runs while both VMs run and the sender could connect to the receiver. The process of
    each VM knows how much is left. So either one can stop, move or be lost, and the transfer
    continues afterwards.
    """

    def __init__(
        self,
        *,
        process: str,
        switches: HostSwitches,
        traffic: BulkTraffic,
        peers: BulkPeers,
        transfers: Sequence[TransferSpec],
        interval_s: float,
    ) -> None:
        self._process = process
        self._switches = switches
        self._traffic = traffic
        self._peers = peers
        self._index = index_of(transfers)
        self._ways: dict[int, _Way] = {}  # that are open, as far as this process knows
        self._running: dict[int, _Way] = {}
        self._left_bits: dict[int, float] = {}  # of transfers that have begun and do not run
        self._outdated: dict[int, PeerOffer] = {}  # from before the last stop of a transfer
        self._open: dict[int, bool] = {}  # whether the network carries them, at its last version
        self._version = -1
        self._rows = NO_OFFERS  # without the rates of running transfers
        self._missing: dict[str, None] = {}  # receivers that are not where they should be
        self._pause_s = self._first_pause_s = interval_s  # between two requests for their locations
        self._request_s = math.inf

    @property
    def any(self) -> bool:
        """Whether the datacenter has transfers."""
        return bool(self._index.specs)

    def update(self, working: Mapping[str, int], present: Mapping[str, int]) -> None:
        """Start and stop transfers, given the VMs that are ``present`` on these hosts, by name, and
        the ``working`` ones of them.
        """
        for transfer in [*self._left_bits]:
            spec = self._index.specs[transfer]
            if spec.sender not in present and spec.receiver not in present:
                del self._left_bits[transfer]  # the processes that have the VMs know more
                self._outdated.pop(transfer, None)
        nowhere: list[str] = []
        self._ways = {**self._received(working), **dict(self._sent(working, nowhere))}
        self._peers.want(
            way.peer for way in self._ways.values() if way.peer and way.source != ELSEWHERE
        )
        for transfer, way in [*self._running.items()]:
            if self._ways.get(transfer) != way or not self._is_ready(transfer, way):
                self._stop(transfer)
        for transfer, way in self._ways.items():
            if transfer not in self._running:
                if way.peer:
                    self._learn(transfer, way)
                if self._is_ready(transfer, way) and self._left(transfer) > 0:
                    self._start(transfer, way)
        self._rows = self._offers_without_rates()
        self._note_missing(nowhere)

    def locate_missing(self, now_s: float) -> float:
        """Request the locations of receivers whose processes do not offer anything, if it is time.

        Return the instant of the next request, infinite if there is none. The intervals grow, since
        a VM can be off for long. Usually hosts announce their VMs before that.
        """
        if not self._missing:
            return math.inf
        if self._request_s == math.inf:
            self._pause_s = self._first_pause_s
        elif now_s >= self._request_s:
            for receiver in self._missing:
                self._switches.peers.request(receiver)
            self._pause_s = min(2 * self._pause_s, _LONGEST_PAUSE * self._first_pause_s)
        else:
            return self._request_s
        self._request_s = now_s + self._pause_s
        return self._request_s

    def _note_missing(self, nowhere: Iterable[str]) -> None:
        """Note the receivers that run on no host, or not where they should be."""
        missing = dict.fromkeys(nowhere)
        for transfer, way in self._ways.items():
            if way.destination == ELSEWHERE and self._offer(transfer, way) is None:
                missing[self._index.specs[transfer].receiver] = None
        if missing != self._missing:
            self._missing, self._request_s = missing, math.inf

    def _sent(self, working: Mapping[str, int], nowhere: list[str]) -> Iterator[tuple[int, _Way]]:
        """Yield the open ways of transfers that VMs here send.

        Receivers that run on no host, as far as is known, are added to ``nowhere``.
        """
        switches, specs = self._switches, self._index.specs
        for name, vm in working.items():
            for transfer in self._index.sent.get(name, ()):
                receiver = specs[transfer].receiver
                host = switches.peers.host_of(receiver)
                if not host:
                    nowhere.append(receiver)
                    continue
                if not self._is_open(transfer):
                    continue
                peer = switches.peers.process_of(host)
                if peer != self._process:
                    yield transfer, _Way(port_key(vm), ELSEWHERE, peer)
                elif receiver in working:
                    yield transfer, _Way(port_key(vm), port_key(working[receiver]))
                else:
                    nowhere.append(receiver)  # it may have left

    def _received(self, working: Mapping[str, int]) -> dict[int, _Way]:
        """Return the open ways of transfers that other processes offer to VMs here.

        An unreachable process may still offer those of a VM that was restarted elsewhere.
        """
        specs, ways = self._index.specs, dict[int, _Way]()
        for process, offers in self._peers.offers.items():
            for transfer in offers:
                sender, receiver = specs[transfer].sender, specs[transfer].receiver
                if receiver not in working or sender in working or not self._is_open(transfer):
                    continue
                if transfer not in ways or self._has(process, sender):
                    ways[transfer] = _Way(ELSEWHERE, port_key(working[receiver]), process)
        return ways

    def _has(self, process: str, vm: str) -> bool:
        """Return whether a VM is on a host of ``process``, as far as is known here."""
        host = self._switches.peers.host_of(vm)
        return bool(host) and self._switches.peers.process_of(host) == process

    # Single transfers

    def _is_open(self, transfer: int) -> bool:
        """Return whether the network carries a transfer, as far as these hosts decide."""
        if self._version != self._switches.version:
            self._version = self._switches.version
            self._open.clear()
        if transfer not in self._open:
            spec = self._index.specs[transfer]
            self._open[transfer] = self._switches.carries(spec.sender, spec.receiver, spec.port)
        return self._open[transfer]

    def _is_ready(self, transfer: int, way: _Way) -> bool:
        """Return whether the other end of a transfer can take part."""
        offer = self._offer(transfer, way)
        return not way.peer or (offer is not None and offer.left_bits > 0)

    def _offer(self, transfer: int, way: _Way) -> PeerOffer | None:
        return self._peers.offers.get(way.peer, {}).get(transfer)

    def _learn(self, transfer: int, way: _Way) -> None:
        """Note how much of a transfer is left, given what its other end knows.

        The receiver may lack data that was sent while it could not be reached.
        """
        offer, known = self._offer(transfer, way), self._left_bits.get(transfer)
        if offer is None or offer is self._outdated.get(transfer):
            return
        if known is None or not offer.left_bits:
            self._left_bits[transfer] = offer.left_bits
        elif way.source != ELSEWHERE and known:
            self._left_bits[transfer] = max(known, offer.left_bits)

    def _left(self, transfer: int) -> float:
        """Return the bits that a transfer, which does not run, has left."""
        whole_bits = 8.0 * self._index.specs[transfer].size_bytes
        return self._left_bits.get(transfer, whole_bits)

    def _start(self, transfer: int, way: _Way) -> None:
        spec, left_bits = self._index.specs[transfer], self._left(transfer)
        flow = Flow(
            way.source,
            way.destination,
            most_bps=spec.rate_bps,
            size_bits=left_bits,
            ends=way.source != ELSEWHERE,  # the sender ends it
            packet_bytes=spec.packet_bytes,
        )
        self._traffic.start(transfer, flow)
        self._running[transfer] = way
        self._left_bits.pop(transfer, None)
        offer = self._offer(transfer, way)
        if offer is not None:
            offers = Offers(
                number=np.array([transfer]),
                most_bps=np.array([offer.most_bps]),
                priority=np.array([offer.priority]),
                weight=np.array([offer.weight]),
            )
            self._traffic.set_offers(offers)

    def _stop(self, transfer: int) -> None:
        way = self._running.pop(transfer)
        self._left_bits[transfer] = max(self._traffic.stop(transfer), _LEAST_BITS)
        if offer := self._offer(transfer, way):
            self._outdated[transfer] = offer

    def end(self, transfers: Sequence[int]) -> None:
        """Note that ``transfers`` are complete."""
        for transfer in transfers:
            del self._running[transfer]
            self._left_bits[transfer] = 0.0

    def stop_at(self, vm: int) -> None:
        """Stop the transfers at a VM, whose port is about to be replaced."""
        port = port_key(vm)
        for transfer, way in [*self._running.items()]:
            if port in (way.source, way.destination):
                self._stop(transfer)

    # State that goes with VMs

    def export(self, name: str, state: pb.PortState) -> None:
        """Write what is left of the transfers of a VM into the ``state`` of its first port."""
        its = [*self._index.sent.get(name, ()), *self._index.received.get(name, ())]
        left = {each: self._left_bits[each] for each in its if each in self._left_bits}
        running = [transfer for transfer in its if transfer in self._running]
        left_bits = self._traffic.left_bits(np.array(running, np.int64)).tolist()
        left.update(zip(running, left_bits, strict=True))
        state.transfer.extend(left)
        state.left_bits.extend(left.values())

    def restore(self, state: pb.PortState) -> None:
        """Continue with what is left in ``state``, except for transfers that run here."""
        for transfer, left_bits in zip(state.transfer, state.left_bits, strict=True):
            if transfer not in self._running:
                self._left_bits[transfer] = left_bits

    # Offers

    def offers(self) -> PeerOffers:
        """Return the present offers for all transfers with VMs of other processes."""
        rows, running = self._rows, self._traffic.offers()
        mine = running.number >= 0  # others have no end in another process
        if not some(mine):
            return rows
        number = running.number[mine]
        place = np.searchsorted(rows.transfer, number)
        most_bps, priority, weight = rows.most_bps.copy(), rows.priority.copy(), rows.weight.copy()
        left_bits = rows.left_bits.copy()
        most_bps[place], priority[place] = running.most_bps[mine], running.priority[mine]
        weight[place] = running.weight[mine]
        left_bits[place] = np.maximum(self._traffic.left_bits(number), _LEAST_BITS)
        return PeerOffers(rows.transfer, rows.peer, most_bps, priority, weight, left_bits)

    def _offers_without_rates(self) -> PeerOffers:
        """Return offers for all transfers with other processes, as if none of them ran."""
        ways = sorted((transfer, way.peer) for transfer, way in self._ways.items() if way.peer)
        if not ways:
            return NO_OFFERS
        specs, number = self._index.specs, self._peers.number
        return PeerOffers(
            np.array([transfer for transfer, _ in ways], np.int64),
            np.array([number(peer) for _, peer in ways], np.int64),
            np.array([specs[transfer].rate_bps for transfer, _ in ways], np.float64),
            np.full(len(ways), LAST_PRIORITY),
            np.full(len(ways), float(USUAL_WEIGHT)),
            np.array([self._left(transfer) for transfer, _ in ways], np.float64),
        )
