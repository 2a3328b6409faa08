"""Real ports of a simulation that is embedded in a user's Python program, such as a test.

The ``serve_*`` methods of ``Datacenter`` lead here. Each interface is opened on the first request
for it. That request also starts the pacer, a thread that advances emulated time with the wall
clock: an outside client, unlike the user's program, does not run the simulation itself.

Closing the simulation closes the ports and then the exit stack ``held``, which removes the files.
"""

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
    """The interfaces of an embedded simulation. Only ``publish`` covers a second site."""

    def __init__(self, simulation: Simulation) -> None:
        super().__init__(simulation, simulation.usual_speed, is_silent=True)
        #: The site whose interfaces the ``serve_*`` methods open.
        self.first = self.sites[0]
        self._publication: Publication | None = None

    @staticmethod
    def of(simulation: Simulation) -> Embedded:
        """Return the instance for ``simulation``, which is created on the first call.

        Raises ``Closed`` if the simulation is closed.
        """
        # The turn locks out other threads. ``Serving.__init__`` sets ``simulation.serving``.
        with simulation.turn():
            found = simulation.serving
            return found if isinstance(found, Embedded) else Embedded(simulation)

    @cached_property
    def _folder(self) -> Path:
        return self.held.enter_context(scratch_folder())

    @cached_property
    def login(self) -> Login:
        """The user and password of the REST interface, which ``publish`` stores for commands."""
        return new_login()

    def serve_programs(self, published: Sequence[Published], state: Path | None) -> str:
        """Start the real programs that VMs run, such as a database, and wait until they are ready.

        ``published`` forwards ports of loopback to ports of VMs. The programs' folders are restored
        from the saved ``state``, if there is one. Return a message on the programs that are not
        ready, or "" if all are. Raises ``FusionError``.
        """
        if state is not None:
            with reported(self._folder):
                resume_state(state, self._folder)
        self.pacer.speed = 1.0  # real programs run by the wall clock
        programs = self.run_programs(self._folder, published)
        self.pacer.start()
        return programs.supervisor.wait_until_ready()

    def serve_grpc(self) -> dict[str, str]:
        """Return the gRPC addresses by party: the VRM, each host, each array and so on."""
        self.first.open_grpc()
        self.pacer.start()
        return self.first.addresses()

    def serve_metrics(self) -> dict[str, str]:
        """Return the URLs of the Prometheus metrics by party."""
        self.first.open_metrics()
        self.pacer.start()
        return self.first.metrics_urls()

    def serve_rest(self) -> RestPort:
        if self.first.rest is None:
            starts_at = self.first.world.datacenter.starts_at
            self.first.open_rest(
                self._folder, port=0, login=self.login, starts_at=starts_at, audit=None
            )
        self.pacer.start()
        assert self.first.rest is not None
        return self.first.rest

    def serve_libvirt(self, *, tcp: bool) -> LibvirtPlaces:
        """Return the hosts' libvirt sockets. With ``tcp``, each host also has a TCP port.

        Raises ``Refused`` for ``tcp`` if an earlier call has opened libvirt without TCP ports.
        """
        if self.first.libvirt is None:
            hosts = list(self.first.world.supply.powered)
            ports: dict[str, int] = {}
            for host in hosts if tcp else ():
                ports[host] = free_port(ports.values())
            places = places_in(self._folder / "libvirt", hosts, ports)
            self.held.callback(places.remove)
            self.first.open_libvirt(places)
        assert self.first.libvirt is not None
        if tcp and not self.first.libvirt.places.ports:
            raise Refused(
                "tcp: libvirt is already being served without ports; request them in the first call"
            )
        self.pacer.start()
        return self.first.libvirt.places

    def publish(self) -> Publication:
        """Register each site as a running datacenter, so that ``fusion`` commands find it by name.

        Raises ``Refused`` if another running datacenter has the name of one of the sites.
        """
        from cluster.api.served.publication import Publication

        if self._publication is None:
            # Parallel pytest workers take turns with a name. Outside the fixture, nothing waits.
            for site in self.sites:
                self.simulation.wait_for_name(site.world.datacenter.name)
            self._publication = Publication(self, self.login)
        self.pacer.start()
        return self._publication
