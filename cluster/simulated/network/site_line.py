"""Line between the networks of two sites. All calls between them share its bandwidth."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY, SITE_MARK
from cluster.simulated.network.fabric import Fabric, Route
from cluster.simulated.network.wires import LinkKey, Quality, Wires
from fusion.availability.sites import LineSpec
from fusion.errors import NotFound

#: Parties that are at neither site. They have the delay of the line, and none of its faults.
OUTSIDE = GATEWAY, "operator", "outside"


class SiteLine:
    """Connects ``sites``, two fabrics by name, whose parties then reach each other by names such
    as ``vrm@lyon``.
    """

    def __init__(self, sites: Mapping[str, Fabric], line: LineSpec, seed: int) -> None:
        (self._first, self._second) = self._sites = dict(sites)
        first = sites[self._first]
        self._quality = Quality(
            latency_s=line.delay_s, bandwidth_bps=line.bandwidth_bps, loss=line.loss
        )
        self._wires = Wires(first.loop, seed, self._quality)
        for link in self._links(Plane.SERVICE):
            self._wires.shape(*link, Quality(latency_s=line.delay_s))
        for site, fabric in sites.items():
            self._wires.changed.follow(fabric.watch_silence)
            fabric.join(site, self)

    @property
    def is_cut(self) -> bool:
        return self._wires.cuts > 0

    def reseed(self, seed: int) -> None:
        """Use ``seed`` from now on for all chances."""
        self._wires.reseed(seed)

    def shape(self, quality: Quality | None) -> None:
        """Set the quality of both directions, or (None) reset it to the usual one."""
        for link in self._links():
            self._wires.shape(*link, quality or self._quality)

    @contextmanager
    def cut(self) -> Iterator[None]:
        """Let no message arrive within the block."""
        for link in self._links():
            self._wires.cut(*link)
        yield
        for link in self._links():
            self._wires.mend(*link)

    def _links(self, plane: Plane = Plane.MANAGEMENT) -> tuple[LinkKey, LinkKey]:
        return (self._first, self._second, plane), (self._second, self._first, plane)

    def check_name(self, peer: str) -> None:
        """Raise ``NotFound`` where ``peer`` is no party of one of the sites."""
        party, _, site = peer.partition(SITE_MARK)
        if site not in self._sites:
            raise NotFound(f"site {site!r} not found")
        self._sites[site].check_name(party)

    def route(self, source_site: str, source: str, peer: str) -> Route:
        """Return the route of calls from ``source`` at ``source_site`` to ``peer`` elsewhere."""
        party, _, site = peer.partition(SITE_MARK)
        outward, inward = self._links(Plane.SERVICE if source in OUTSIDE else Plane.MANAGEMENT)
        if site == self._first:
            outward, inward = inward, outward
        there = self._sites[site]
        sender = self._sites[source_site].full_name(source)
        return Route(
            outward=outward,
            inward=inward,
            target=there.node_of(party),
            local=False,
            wires=self._wires,
            services=there.services,
            out_link=self._wires.link(outward),
            in_link=self._wires.link(inward),
            there=f"{sender}>{peer}",
            back=f"{sender}<{peer}",
        )
