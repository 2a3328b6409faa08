"""The 95th percentile of the latency of clients over a whole run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

import numpy as np

from cluster.tools.chaos.observation.measurements import ClientRequests
from fusion.availability.services.clients import own_clients
from fusion.chaos.experiment.evidence import ClientResult
from fusion.chaos.experiment.figures import LATENCY
from fusion.chaos.experiment.formatting import FigureKey
from fusion.spec import ClientSpec
from fusion.vms.guest.client_log import SkippedRequests

_P95 = 0.95


class RunLatencies:
    """All answers of a run, the quickest first, with the number of turns that each stands for.

    A client sends nothing while it waits, so a slow answer also counts for the turns that it took.
    """

    def __init__(
        self,
        clients: Sequence[ClientSpec],
        requests: ClientRequests,
        skipped: Sequence[SkippedRequests],
    ) -> None:
        rows = [requests.client[requests.answered]]
        latencies_s = [requests.latency_s]
        repeats = [np.ones(len(rows[0]))]
        for skip in skipped:
            for row, sample_s in skip.latencies_s.items():
                rows.append(np.full(len(sample_s), row))
                latencies_s.append(sample_s)
                repeats.append(np.full(len(sample_s), skip.answered[row] / len(sample_s)))
        latency_s = np.concatenate(latencies_s)
        order = np.argsort(latency_s, kind="stable")
        self._latency_s = latency_s[order]
        self._client = np.concatenate(rows)[order]
        every_s = np.array([client.every_s for client in clients])[self._client]
        turns = np.maximum(np.ceil(self._latency_s / every_s), 1.0)
        self._turns = turns * np.concatenate(repeats)[order]

    def outcomes(
        self, results: Sequence[ClientResult], pattern: str
    ) -> Iterator[tuple[str, float]]:
        """Yield the percentile for ``pattern``, unless requests or answers are missing."""
        ours = own_clients([each for each in results if fnmatchcase(each.vm, pattern or "*")])
        lacks_answers = any(each.exists and not each.answered for each in ours)
        has_paused = any(each.expected and not each.complete for each in ours)
        names = {each.name for each in ours}
        is_ours = np.array([each.name in names for each in results], np.bool_)[self._client]
        if lacks_answers or has_paused or not is_ours.any():
            return
        turns = np.cumsum(self._turns[is_ours])
        rank = np.searchsorted(turns, _P95 * turns[-1])
        yield str(FigureKey(LATENCY, pattern)), float(self._latency_s[is_ours][rank])
