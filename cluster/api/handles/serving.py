"""Interfaces of a datacenter at real ports, for tools under test and for people."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, cast
from urllib.parse import urljoin

from cluster.api import values
from cluster.api.handles.handle import Driven
from cluster.api.handles.records import Record
from cluster.api.worlds.driver import Driver
from cluster.live.servers import login
from cluster.runtime.parties import VRM
from cluster.system.features import Feature
from fusion.errors import Refused

if TYPE_CHECKING:
    from cluster.api.served.embedded import Embedded
    from cluster.api.worlds.simulation import Simulation
    from cluster.live.run.run_state import RunState

__all__ = ["ConsoleServer", "GrpcServer", "LibvirtServer", "MetricsServer", "RestServer"]


class RestServer(Record):
    """The FusionCompute REST API."""

    #: Such as ``https://127.0.0.1:7443``.
    url: str
    user: str
    password: str
    #: Path of its self-signed certificate, which clients must trust.
    certificate: str


class GrpcServer(Record):
    """The gRPC services of all components. They don't require credentials."""

    #: ``host:port`` of the VRM.
    address: str
    #: Component addresses by name: hosts, arrays, ``vrm``, ``gateway``, ``bmc``.
    addresses: dict[str, str]


class MetricsServer(Record):
    """The Prometheus metrics of all components."""

    #: The VRM's metrics page.
    url: str
    #: Metrics pages by component name.
    urls: dict[str, str]
    #: For ``http_sd_configs``.
    discovery_url: str


class LibvirtServer(Record):
    """The host sockets that ``virsh`` and other libvirt clients connect to."""

    #: Connection URIs by host.
    uris: dict[str, str]
    #: TCP connection URIs by host, if the hosts have TCP ports.
    tcp_uris: dict[str, str]


class ConsoleServer(Record):
    """The datacenter's web console."""

    #: Includes the token, unless the console uses a login.
    url: str
    user: str | None
    password: str | None


class WithServing(Driven):
    """Part of ``Datacenter``.

    A simulation opens an interface when it is first asked for it, and keeps it until it is closed.
    Other datacenters return the addresses that they have.
    """

    def serve_rest(self) -> RestServer:
        """Serve the REST API. From then on, a simulation's time also advances automatically."""
        if (run := self._run_state()) is None:
            embedded = embedded_of(self._driver)
            rest, first = embedded.serve_rest(), embedded.login
            url, certificate = rest.url, rest.certificate
        else:
            if not run.api_url:
                raise _not_served(run, "the REST API", "--api", "serve_rest()")
            url, first = run.api_url, login.read(Path(run.folder))
            certificate = Path(run.folder) / login.FOLDER / login.CERTIFICATE
        row = {"url": url, "user": first.user, "password": first.password}
        return RestServer(row | {"certificate": str(certificate)})

    def serve_grpc(self) -> GrpcServer:
        """Serve gRPC. From then on, a simulation's time also advances automatically."""
        run = self._run_state()
        return _grpc(embedded_of(self._driver).serve_grpc() if run is None else run.addresses)

    def serve_commands(self) -> GrpcServer:
        """Let ``fusion`` commands and ``Datacenter.connect`` find the datacenter by name.

        From then on, a simulation's time also advances automatically. Raises ``Refused`` if another
        datacenter with this name is running.
        """
        return _grpc((self._run_state() or embedded_of(self._driver).publish().state).addresses)

    def serve_metrics(self) -> MetricsServer:
        """Serve metrics. From then on, a simulation's time also advances automatically."""
        run = self._run_state()
        urls = embedded_of(self._driver).serve_metrics() if run is None else run.metrics_urls
        discovery_url = urljoin(urls[VRM], "/discovery")
        return MetricsServer({"url": urls[VRM], "urls": urls, "discovery_url": discovery_url})

    def serve_libvirt(self, *, tcp: bool = False) -> LibvirtServer:
        """Serve the libvirt sockets; with ``tcp``, each host also gets an unauthenticated port.

        From then on, a simulation's time also advances automatically.
        """
        values.switch(tcp, "tcp")
        Feature.LIBVIRT.require()
        if (run := self._run_state()) is None:
            embedded = embedded_of(self._driver)
            places = embedded.serve_libvirt(tcp=tcp)
            hosts = [host.name for host in embedded.first.world.datacenter.hosts]
        elif run.libvirt is None or (tcp and not run.libvirt.ports):
            option = "--libvirt-tcp" if tcp else "--libvirt"
            raise _not_served(run, "libvirt" + " over TCP" * tcp, option, "serve_libvirt()")
        else:
            places = run.libvirt
            hosts = [each.spec.name for each in self._driver.read(lambda it: it.hosts())]
        tcp_uris = {host: uri for host in hosts if (uri := places.tcp_uri(host))}
        return LibvirtServer({"uris": {it: places.uri(it) for it in hosts}, "tcp_uris": tcp_uris})

    def serve_console(self) -> ConsoleServer:
        """Serve the console. A simulation calls ``serve_commands`` and starts a console process."""
        self._driver.check_open()
        if (remote := self._driver.remote) is None:
            url = embedded_of(self._driver).publish().serve_console()
            return ConsoleServer({"url": url, "user": None, "password": None})
        return ConsoleServer(remote.console())

    def _run_state(self) -> RunState | None:
        """Return the present state of a datacenter of other processes."""
        self._driver.check_open()
        remote = self._driver.remote
        return None if remote is None else remote.present_state()


def embedded_of(driver: Driver) -> Embedded:
    """Return the ports and the pacer of a simulation in this process."""
    from cluster.api.served.embedded import Embedded  # others need none of the roles

    return Embedded.of(cast("Simulation", driver))


def _grpc(addresses: dict[str, str]) -> GrpcServer:
    return GrpcServer({"address": addresses[VRM], "addresses": addresses})


def _not_served(run: RunState, what: str, option: str, method: str) -> Refused:
    remedy = f"call {method} in its program" if run.embedded else f"launch it with {option}"
    return Refused(f"datacenter {run.datacenter} does not serve {what}; {remedy}")


COMMANDS = {"console": "Datacenter.serve_console"}
