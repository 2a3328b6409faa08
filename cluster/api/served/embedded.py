"""Ports of a simulation within a program, which are opened one by one and leave nothing behind."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.api.served.ports import free_port
from cluster.api.served.serving import Serving
from cluster.api.worlds.simulation import Simulation
from cluster.files.output_files import reported
from cluster.live.run.libvirt_places import LibvirtPlaces, places_in
from cluster.live.servers.login import Login, new_login
from cluster.programs.data.saved import resume_state
from cluster.system.scratch_folder import scratch_folder
from fusion.errors import Refused
from fusion.programs.published import Published

if TYPE_CHECKING:
    from cluster.api.served.publication import Publication
    from cluster.api.served.rest import RestPort


class Embedded(Serving):
    """Serves the first site. Each method opens its ports once, and lets time pass."""

    def __init__(self, simulation: Simulation) -> None:
        super().__init__(simulation, simulation.usual_speed, is_silent=True)
        self.first = self.sites[0]
        self._publication: Publication | None = None

    @staticmethod
    def of(simulation: Simulation) -> Embedded:
        """Return the one of ``simulation``. Raises ``Closed``."""
        with simulation.turn():
            found = simulation.serving
            return found if isinstance(found, Embedded) else Embedded(simulation)

    @cached_property
    def _folder(self) -> Path:
        return self.held.enter_context(scratch_folder())

    @cached_property
    def login(self) -> Login:
        return new_login()

    def serve_programs(self, published: Sequence[Published], state: Path | None) -> str:
        """Start the real programs, wait for them, and return a message on those that are not ready.

        Their folders are those of a saved ``state``, if there is one. Raises ``FusionError``.
        """
        if state is not None:
            with reported(self._folder):
                resume_state(state, self._folder)
        self.pacer.speed = 1.0
        programs = self.run_programs(self._folder, published)
        self.pacer.start()
        return programs.supervisor.wait_until_ready()

    def serve_grpc(self) -> dict[str, str]:
        self.first.open_grpc()
        self.pacer.start()
        return self.first.addresses()

    def serve_metrics(self) -> dict[str, str]:
        self.first.open_metrics()
        self.pacer.start()
        return self.first.metrics_urls()

    def serve_rest(self) -> RestPort:
        if self.first.rest is None:
            starts_at = self.first.world.datacenter.starts_at
            self.first.open_rest(self._folder, 0, self.login, starts_at, None)
        self.pacer.start()
        assert self.first.rest is not None
        return self.first.rest

    def serve_libvirt(self, *, tcp: bool) -> LibvirtPlaces:
        """Raises ``Refused`` for ``tcp`` if it is served without."""
        if self.first.libvirt is None:
            hosts, ports = list(self.first.world.supply.powered), dict[str, int]()
            for host in hosts if tcp else ():
                ports[host] = free_port(ports.values())
            places = places_in(self._folder / "libvirt", hosts, ports)
            self.held.callback(places.remove)
            self.first.open_libvirt(places)
        assert self.first.libvirt is not None
        if tcp and not self.first.libvirt.places.ports:
            raise Refused(
                "tcp: libvirt is served without ports already; ask for them the first time"
            )
        self.pacer.start()
        return self.first.libvirt.places

    def publish(self) -> Publication:
        """Show all sites to commands. Raises ``Refused`` if another datacenter has such a name."""
        from cluster.api.served.publication import Publication

        if self._publication is None:
            for site in self.sites:
                self.simulation.wait_for_name(site.world.datacenter.name)
            self._publication = Publication(self, self.login)
        self.pacer.start()
        return self._publication
