"""A synthetic datacenter all of whose hosts and VMs change with every update.

It sends updates as fast as the slowest page takes them, through the console's own server.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from types import SimpleNamespace

import numpy as np

from cluster.telemetry.state_history.frames import Frame
from cluster.telemetry.state_history.recorder import StateSample
from cluster.telemetry.state_history.sections.section import Patch
from cluster.tools.console.app import build
from cluster.tools.console.live import LiveState
from fusion.chaos.faults.schedule import Fault
from tests.browser.server import Server

#: Updates that may wait for a page.
AHEAD = 8
#: Seconds until a page that takes nothing counts as dead.
PATIENCE_S = 60
#: Loads are taken from this many samples in turn.
SAMPLES = 61
RACK = 40


class Feeder:
    """Datacenter of ``hosts`` and ``vms``, an emulated second older with each update."""

    def __init__(
        self, hosts: int, vms: int, event_every: int = 10, first: Patch | None = None
    ) -> None:
        """``first`` has further tables and logs, which come with the first update."""
        self._first = first or Patch()
        random = np.random.default_rng(7)
        self._host_loads = random.integers(0, 256, (SAMPLES, hosts), np.uint8)
        self._vm_loads = random.integers(0, 256, (SAMPLES, vms), np.uint8)
        self._homes = (np.arange(vms) * hosts // vms).astype(np.uint16)
        self._event_every = event_every
        self._names = {str(vm): [f"vm-{vm:05d}", vm + 1] for vm in range(vms)}
        self._none = np.zeros(hosts, np.uint8), np.zeros(vms, np.uint8)
        self._sent = 0
        racks = range((hosts + RACK - 1) // RACK)
        about = {
            "datacenter": "synthetic",
            "source": "live",
            "starts": 0,
            "interval": 1.0,
            "speed": 1.0,
            "racks": [f"r{rack + 1:02d}" for rack in racks],
            "rack": [host // RACK for host in range(hosts)],
            "hosts": [f"host-{host + 1:04d}" for host in range(hosts)],
            "clusters": ["production"],
            "cluster": ["production"] * hosts,
        }
        self.sampler = SimpleNamespace(forget_before=lambda _: None)
        self.picture = LiveState(about, self, lambda: float(self._sent))
        self.server = Server(lambda access: build(self.picture, access))
        self.send(1)

    @property
    def url(self) -> str:
        return self.server.url

    @property
    def now_s(self) -> int:
        """Instant of the last update."""
        return self._sent - 1

    async def take_sample(self, now_s: float, faults: Sequence[Fault] = ()) -> StateSample:
        """Return the next update, as a recorder does."""
        self._sent += 1
        sample = self._sent % SAMPLES
        host_load, vm_load = self._host_loads[sample], self._vm_loads[sample]
        (host_state, vm_state), patch = self._none, Patch()
        if self._sent == 1:
            patch.tables["vms"] = self._names
            patch.tables |= self._first.tables
            patch.logs |= self._first.logs
        if self._sent % self._event_every == 0:
            event = [now_s, "info", "host.reconnected", f"host-{sample + 1:04d}", "is back"]
            patch.logs["events"] = [event]
        return StateSample(
            Frame(now_s, host_state, host_load, self._homes, vm_state, vm_load, host_load), patch
        )

    async def add_accounts(self, sample: StateSample) -> None:
        """Add none: nothing fails here."""

    def with_open_outages(self, frame: Frame) -> Frame:
        return frame

    @property
    def behind(self) -> int:
        """Number of updates that are waiting for the slowest page."""
        return max((page.qsize() for page in self.picture.pages._pages), default=0)

    def send(self, updates: int) -> None:
        """Send updates, each once all open pages have taken most of those before."""

        async def sent() -> None:
            for _ in range(updates):
                async with asyncio.timeout(PATIENCE_S):
                    while self.behind > AHEAD:  # noqa: ASYNC110 - pages tell nobody
                        await asyncio.sleep(0.001)
                await self.picture.take_sample()
                await asyncio.sleep(0)  # pages take what was sent

        future = asyncio.run_coroutine_threadsafe(sent(), self.server.loop)
        future.result()

    def close(self) -> None:
        self.server.close()


@contextmanager
def feeding(
    hosts: int, vms: int, event_every: int = 10, first: Patch | None = None
) -> Iterator[Feeder]:
    """Serve a synthetic datacenter."""
    feeder = Feeder(hosts, vms, event_every, first)
    try:
        yield feeder
    finally:
        feeder.close()
