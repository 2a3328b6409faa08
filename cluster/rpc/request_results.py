"""Conversion between results of requests and their message."""

from __future__ import annotations

import numpy as np

from cluster.rpc.columns import check_lengths
from cluster.rpc.v1 import traffic_pb2 as pb
from fusion.errors import InvalidInput
from fusion.networks.traffic.latencies import CLASSES
from fusion.networks.traffic.results import Gap, ResultRows


def results_to_message(results: ResultRows) -> pb.Results:
    row, latency_class = results.latencies.nonzero()
    gaps = [(k, gap) for k, gaps in enumerate(results.gaps) for gap in gaps]
    return pb.Results(
        pair=results.pair.tolist(),
        session=results.session.tolist(),
        epoch=results.epoch.tolist(),
        requests=results.requests.tolist(),
        answered=results.answered.tolist(),
        unsent=results.unsent.tolist() if results.unsent.any() else (),
        pending=results.pending.tolist() if results.pending.any() else (),
        longest_gap_s=results.longest_gap_s.tolist(),
        silent_s=results.silent_s.tolist(),
        latency_row=row.tolist(),
        latency_class=latency_class.tolist(),
        latency_count=results.latencies[row, latency_class].tolist(),
        gap_row=[k for k, _ in gaps],
        gap_from_s=[gap.from_s for _, gap in gaps],
        gap_to_s=[gap.to_s for _, gap in gaps],
        now_s=results.now_s,
    )


def results_from_message(message: pb.Results, requests: int) -> ResultRows:
    """Return the results of some of ``requests``. Raises ``InvalidInput``."""
    rows, pair = len(message.pair), np.array(message.pair, np.int64)
    check_lengths(
        rows,
        *(message.session, message.epoch, message.requests),
        *(message.answered, message.longest_gap_s, message.silent_s),
    )
    unsent = message.unsent or [0] * rows
    pending = message.pending or [0] * rows
    check_lengths(rows, unsent, pending)
    check_lengths(len(message.latency_row), message.latency_class, message.latency_count)
    check_lengths(len(message.gap_row), message.gap_from_s, message.gap_to_s)
    highest = max(*message.latency_row, *message.gap_row, -1, -1)
    wrong_class = max(message.latency_class, default=0) >= CLASSES
    if highest >= rows or wrong_class or pair.max(initial=-1) >= requests:
        raise InvalidInput("results: these don't match this datacenter's requests")
    latencies = np.zeros((rows, CLASSES), np.int64)
    latencies[message.latency_row, message.latency_class] = message.latency_count
    gaps: list[list[Gap]] = [[] for _ in range(rows)]
    for row, *gap in zip(message.gap_row, message.gap_from_s, message.gap_to_s, strict=True):
        gaps[row].append(Gap(*gap))
    return ResultRows(
        pair=pair,
        session=np.array(message.session, np.int64),
        epoch=np.array(message.epoch, np.int64),
        requests=np.array(message.requests, np.int64),
        answered=np.array(message.answered, np.int64),
        unsent=np.array(unsent, np.int64),
        pending=np.array(pending, np.int64),
        longest_gap_s=np.array(message.longest_gap_s),
        silent_s=np.array(message.silent_s),
        latencies=latencies,
        gaps=gaps,
        now_s=message.now_s,
    )
