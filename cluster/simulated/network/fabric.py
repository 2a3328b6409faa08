"""Network of the simulated world: names, nodes, their servers, and open calls."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from cluster.rpc.callers import Identity, identity_of
from cluster.runtime.parties import SITE_MARK, at_site
from cluster.runtime.role import Endpoint
from cluster.simulated.network.deadlines import Deadlines
from cluster.simulated.network.edge import Edge
from cluster.simulated.network.exchange import Exchange
from cluster.simulated.network.serving import ServedMethods
from cluster.simulated.network.wires import LinkKey, Wire, Wires
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.time.party import NO_PARTY, Party
from cluster.simulated.time.trace import Trace
from fusion.base.packet_loss import KEEPALIVE_S
from fusion.errors import NotFound

if TYPE_CHECKING:
    from cluster.simulated.network.site_line import SiteLine

#: Sender of calls that have arrived at a real port. They take no time, and no keepalive ends them.
PORT = "outside:port"


@dataclass(frozen=True, slots=True)
class Route:
    """Links of a call, there and back; ``there`` and ``back`` are their names in the trace."""

    outward: LinkKey
    inward: LinkKey
    target: str  # node of the peer
    local: bool  # whether it stays within one node
    wires: Wires  # those of both links
    services: Mapping[str, ServedMethods]  # of the peer's site, by node
    out_link: Wire
    in_link: Wire
    there: str
    back: str


class Fabric:
    """All nodes of a world. A node is a process; names of hosts and roles resolve to nodes."""

    def __init__(self, loop: VirtualLoop, wires: Wires, trace: Trace) -> None:
        self.loop = loop
        self.wires = wires
        self.trace = trace
        self.calls = 0
        #: Rises whenever a process starts, hangs, wakes or dies.
        self.population = 0
        #: Rises whenever a name moves to another node.
        self.map = 0
        self.deadlines = Deadlines(loop)
        #: While this is set, it shortens the time limits of the calls that parties begin.
        self.longest_wait_s: float | None = None
        self._names: Collection[str] | None = None
        self._node_of: dict[str, str] = {}
        self._routes: dict[LinkKey, Route] = {}
        #: Returns the addresses that a party reports as its own.
        self.endpoints: Callable[[str], Endpoint] = lambda name: Endpoint(
            name, f"sim:{name}", "", 0
        )
        #: Servers by node.
        self.services: dict[str, ServedMethods] = {}
        #: Calls whose clients have no status yet, in the order of their opening.
        self.open_calls: dict[Exchange, None] = {}
        #: End of the names of parties in the log, at a second site.
        self.suffix = ""
        #: Name of this site, and the line to the other one; empty and ``None`` without any.
        self.site = ""
        self.line: SiteLine | None = None
        #: Filters the messages of processes with several hosts.
        self.edge = Edge(wires)
        wires.changed.follow(self.watch_silence)

    # --- names and services

    def place(self, name: str, node: str) -> None:
        """Resolve ``name`` to ``node``."""
        self._node_of[name] = node
        self._routes.clear()
        self.map += 1
        if name != node:
            self.edge.add(name, node)

    def limit_names(self, names: Collection[str]) -> None:
        """Refuse calls to other names than ``names``; without a limit, every name may exist."""
        self._names = names

    def join(self, site: str, line: SiteLine) -> None:
        """Reach the parties of another site over ``line``; this one is called ``site`` there."""
        self.site, self.line = site, line

    def check_name(self, name: str) -> None:
        """Raise ``NotFound`` where no party has this ``name``, dead or alive."""
        if self.line is not None and SITE_MARK in name:
            self.line.check_name(name)
            return
        if self._names is not None and name not in self._names:
            raise NotFound(f"component {name!r} not found in this datacenter")

    def identity(self, node: str, plane: str, peer: str = "") -> Identity:
        """Return the metadata of calls from ``node``; none where it is no party, as an operator."""
        if self._names is None or node not in self._names:
            return ()
        if SITE_MARK in peer:
            return identity_of((at_site(node, self.site),), plane)
        return identity_of((node, *self.edge.hosts(node)), plane)

    def full_name(self, node: str) -> str:
        """Return the name of ``node`` in the log of all sites."""
        return f"{node}{self.suffix}"

    def node_of(self, name: str) -> str:
        return self._node_of.get(name, name)

    def route(self, outward: LinkKey) -> Route:
        """Return the route over this link, and back over its other direction."""
        route = self._routes.get(outward)
        if route is None:
            source, peer, plane = outward
            if self.line is not None and SITE_MARK in peer:
                route = self._routes[outward] = self.line.route(self.site, source, peer)
                return route
            inward = (peer, source, plane)
            target = self.node_of(peer)
            route = self._routes[outward] = Route(
                outward=outward,
                inward=inward,
                target=target,
                local=source in (target, PORT),
                wires=self.wires,
                services=self.services,
                out_link=self.wires.link(outward),
                in_link=self.wires.link(inward),
                there=f"{self.full_name(source)}>{peer}",
                back=f"{self.full_name(source)}<{peer}",
            )
        return route

    def add(self, service: ServedMethods) -> None:
        self.services[service.node] = service

    def remove(self, service: ServedMethods) -> None:
        if self.services.get(service.node) is service:
            del self.services[service.node]

    # --- open calls

    def add_call(self, exchange: Exchange) -> None:
        self.calls += 1
        exchange.number = self.calls
        self.open_calls[exchange] = None
        route = exchange.route
        are_clear = route.out_link.clear and route.in_link.clear
        if (not are_clear or self.loop.frozen) and self.is_silent(exchange):
            self._start_keepalive([exchange])

    def skip(self, lasting_s: float) -> None:
        """Leave quiet time out of the ages and time limits of open calls."""
        for exchange in self.open_calls:
            exchange.opened_s += lasting_s
            if exchange.deadline_s is not None:
                exchange.deadline_s += lasting_s
        self.deadlines.delay(lasting_s)

    # --- death and silence

    def end_party(self, party: Party, node: str) -> None:
        """End the server and the calls of ``party``, which is dead, on ``node``."""
        service = self.services.pop(node, None)
        if service is not None:
            service.break_all("Socket closed")
        for exchange in list(self.open_calls):
            if exchange.party is party:
                exchange.client_cancel("Locally cancelled: its process died")

    def watch_silence(self) -> None:
        """Start keepalive timeouts of calls whose peer became silent, after any change."""
        began = []
        for exchange in self.open_calls:
            if not self.is_silent(exchange):
                exchange.silent_since_s = None
            elif exchange.silent_since_s is None:
                began.append(exchange)
        self._start_keepalive(began)

    def is_silent(self, exchange: Exchange) -> bool:
        """Return whether a ping on this call's connection would get no response."""
        route = exchange.route
        if route.outward[0] == PORT:
            return False
        if route.wires.is_cut(*route.outward) or route.wires.is_cut(*route.inward):
            return True
        if exchange.is_stalled:
            return True
        service = route.services.get(route.target)
        return service is not None and service.party is not None and service.party.frozen

    def _start_keepalive(self, exchanges: list[Exchange]) -> None:
        now_s = self.loop.now_s
        for exchange in exchanges:
            exchange.silent_since_s = now_s
        if exchanges:
            self.loop.call_later(KEEPALIVE_S, self._end_silent, exchanges, now_s, context=NO_PARTY)

    def _end_silent(self, silent: list[Exchange], since_s: float) -> None:
        for exchange in silent:
            if exchange.status is None and exchange.silent_since_s == since_s:
                exchange.lose_connection()
