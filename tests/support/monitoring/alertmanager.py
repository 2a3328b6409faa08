"""An Alertmanager on loopback, without clustering."""

from __future__ import annotations

import json
import shutil
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster.api.served.ports import free_port

PROGRAM = shutil.which("prometheus-alertmanager") or shutil.which("alertmanager")

needs_alertmanager = pytest.mark.skipif(
    PROGRAM is None,
    reason="no Alertmanager on this machine; Debian: apt-get install prometheus-alertmanager",
)

_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Alertmanager:
    def __init__(self, address: str) -> None:
        self.address = address

    def post(self, alerts: list[dict]) -> None:
        """Send alerts as Prometheus does."""
        url = f"http://{self.address}/api/v2/alerts"
        body, headers = json.dumps(alerts).encode(), {"Content-Type": "application/json"}
        _OPENER.open(urllib.request.Request(url, body, headers), timeout=30).close()

    def is_ready(self) -> bool:
        try:
            _OPENER.open(f"http://{self.address}/-/ready", timeout=30).close()
        except OSError:
            return False
        return True


@contextmanager
def alertmanager(configuration: Path) -> Iterator[Alertmanager]:
    """Run Alertmanager, with its data beside ``configuration``. It may not be ready yet."""
    address = f"127.0.0.1:{free_port()}"
    command = [
        PROGRAM,
        f"--config.file={configuration}",
        f"--storage.path={configuration.parent / 'alertmanager-data'}",
        f"--web.listen-address={address}",
        "--cluster.listen-address=",
    ]
    with subprocess.Popen(command) as process:
        try:
            yield Alertmanager(address)
        finally:
            process.terminate()
