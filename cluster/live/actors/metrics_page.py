"""Start of the ``/metrics`` server of a process, without which its role still works."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence

from prometheus_client.registry import Collector

from cluster.live.actors.exporter import Exporter
from cluster.live.network.tls import Tls
from cluster.runtime.log import Logger
from fusion.errors import FusionError

log = Logger(__name__)

#: Interval between two attempts to use a port that is taken, in wall seconds.
RETRY_S = 5.0


def serve_metrics(
    address: str,
    collectors: Sequence[Collector],
    discovery: Callable[[], str] | None = None,
    tls: Tls | None = None,
    *,
    retry_s: float = RETRY_S,
) -> None:
    """Serve metrics on ``address``, or retry in the background while the port is taken."""

    def served() -> bool:
        try:
            Exporter(address, collectors, discovery, tls=tls)
        except FusionError as taken:
            log.error("metrics unavailable; retrying until the port is free", reason=str(taken))
            return False
        return True

    def retry() -> None:
        pause = threading.Event()
        while True:
            pause.wait(retry_s)
            if served():
                return

    if not served():
        threading.Thread(target=retry, name="metrics", daemon=True).start()
