"""Ports of one site of a simulation, which follow the lives of its parties."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.api.grpc_process import prepare_grpc
from cluster.api.served.entrance import SiteEntrance
from cluster.api.served.ports import PartyPorts, metrics_url
from cluster.api.served.threads import Threads
from cluster.api.worlds.loop_thread import LoopThread
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.live.run.ports import LOOPBACK
from cluster.runtime.hooks import Event
from cluster.runtime.parties import ARBITER, BMC, GATEWAY, LAUNCHER, VRM
from cluster.simulated.network.serving import ServedMethods
from cluster.simulated.time.guard import suspend_guard
from fusion.chaos.splits.ends import pairs_of

if TYPE_CHECKING:  # each is imported by the first who needs it
    from cluster.api.served.libvirt import SiteLibvirt
    from cluster.api.served.metrics import SiteMetrics
    from cluster.api.served.rest import RestPort
    from cluster.live.servers.audit import AuditFile
    from cluster.live.servers.login import Login

#: Parties without metrics of their own.
_OF_THE_LAUNCHER = (BMC, ARBITER)


class ServedSite:
    """Each interface is None until it is opened. Given ``numbers`` are ports by party."""

    def __init__(
        self, entrance: SiteEntrance, threads: Threads, loop: Callable[[], LoopThread]
    ) -> None:
        self.entrance = entrance
        self.world = entrance.site
        self.grpc: PartyPorts | None = None
        self.metrics: SiteMetrics | None = None
        self.rest: RestPort | None = None
        self.libvirt: SiteLibvirt | None = None
        #: Called, while the world is held, when ``places`` may have changed.
        self.changed = Event[[]]()
        self._threads, self._loop = threads, loop
        self._turn = entrance.simulation.turn
        self._followed: dict[str, ServedMethods] = {}
        self._all_open = True
        entrance.simulation.stepped.follow(self._follow)

    def open_grpc(self, numbers: Mapping[str, int] | None = None) -> None:
        from cluster.api.served.grpc_port import GrpcPort

        prepare_grpc()
        with self._turn():
            if self.grpc is None:
                open_port = partial(GrpcPort, self.entrance, self._threads)
                self.grpc = PartyPorts(open_port, dict(numbers or {}))
                self._follow(anew=True)

    def open_metrics(self, numbers: Mapping[str, int] | None = None) -> None:
        from cluster.api.served.metrics import SiteMetrics

        with self._turn():
            if self.metrics is None:
                ports = dict(numbers or {})
                self.metrics = SiteMetrics(self.entrance, self._threads, ports)
                self._follow(anew=True)

    def open_rest(
        self, folder: Path, port: int, login: Login, starts_at: datetime, audit: AuditFile | None
    ) -> None:
        from cluster.api.served.rest import RestPort

        rest = RestPort(self.entrance, folder, port, login, starts_at=starts_at, audit=audit)
        self._loop().run(rest.start())
        with self._turn():
            self.rest = rest
            self.changed()

    def open_libvirt(self, places: LibvirtPlaces) -> None:
        from cluster.api.served.libvirt import SiteLibvirt

        thread = self._loop()
        with self._turn():
            self.libvirt = SiteLibvirt(self.entrance, thread.loop, places)
            self._follow(anew=True)
        thread.run(self.libvirt.wait_until_open())

    def close(self) -> None:
        """Close all but the REST interface, which ends with its loop."""
        for ports in (self.grpc, self.metrics.ports if self.metrics else None):
            if ports is not None:
                ports.close()
        if self.libvirt is not None:
            self._loop().run(self.libvirt.close())

    def address_of(self, party: str) -> str:
        assert self.grpc is not None
        with suspend_guard():  # the world asks for that of a new host
            return f"{LOOPBACK}:{self.grpc.number(party)}"

    def metrics_url_of(self, party: str) -> str:
        assert self.metrics is not None
        with suspend_guard():
            return metrics_url(self.metrics.ports.number(party))

    def addresses(self) -> dict[str, str]:
        """Return the address of every party, dead or alive, and of every host."""
        with self._turn():
            names = {party: party for party in self._parties()} | self._processes_of_hosts()
            return {name: self.address_of(party) for name, party in names.items()}

    def metrics_urls(self) -> dict[str, str]:
        with self._turn():
            return {party: self.metrics_url_of(party) for party in _with_metrics(self._parties())}

    def places(self) -> dict[str, Any]:
        """Return the fields of a ``RunState`` that describe the open interfaces."""
        pairs = [self.world.vrm_pair, *self.world.storage.pairs.values()]
        return {
            "addresses": self.addresses(),
            "metrics_urls": self.metrics_urls(),
            "api_url": self.rest.url if self.rest else "",
            "libvirt": self.libvirt.places if self.libvirt else None,
            "nodes": {pair.pair: list(pair.names) for pair in pairs if pair},
            "active_nodes": {it.pair: it.term.holder for it in pairs if it and it.term.holder},
        }

    def _processes_of_hosts(self) -> dict[str, str]:
        supply = self.world.supply
        return {host: supply.chassis(host).name for host in supply.powered}

    def _parties(self) -> list[str]:
        datacenter = self.world.datacenter
        return [
            *(VRM, BMC, ARBITER),
            *(array.name for array in datacenter.arrays),
            *([GATEWAY] if datacenter.clients else []),
            *(node for both in pairs_of(datacenter).values() for node in both),
            *dict.fromkeys(self._processes_of_hosts().values()),
        ]

    def _follow(self, *, anew: bool = False) -> None:
        living = self.world.fabric.services
        has_changed = anew or living != self._followed
        if self._all_open and not has_changed:
            return
        self._followed = dict(living)
        # A port that is taken is tried again: that of a party that has just died may be closing.
        self._all_open = self.grpc is None or self.grpc.follow(living)
        if self.metrics is not None:
            self._all_open &= self.metrics.ports.follow(_with_metrics(list(living)))
        if has_changed:
            if self.libvirt is not None:
                self.libvirt.follow()
            self.changed()


def _with_metrics(parties: list[str]) -> list[str]:
    return [*(each for each in parties if each not in _OF_THE_LAUNCHER), LAUNCHER]
