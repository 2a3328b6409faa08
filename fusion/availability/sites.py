"""Second site of a datacenter, and the groups of VMs that are copied between both."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from fusion.base.packet_loss import tcp_rate_bps

if TYPE_CHECKING:
    from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class LineSpec:
    """One direction of the line between two sites, which all their messages share."""

    delay_s: float = 0.005
    bandwidth_bps: float = 1e9
    loss: float = 0.0  # share of lost packets, see fusion.base.packet_loss

    @property
    def copy_bps(self) -> float:
        """The rate that copies get, which packet loss can reduce."""
        return min(self.bandwidth_bps, tcp_rate_bps(self.loss, 2 * self.delay_s))


@dataclass(frozen=True, slots=True)
class SecondSite:
    """Another datacenter, and the line that leads there."""

    datacenter: Datacenter
    line: LineSpec = LineSpec()

    def seed(self, seed: int) -> int:
        """Return its seed in a run under ``seed``: with that, both sites would fail together."""
        from fusion.base.seeds import derive  # commands that only read a file start without numpy

        return derive(seed, "site", self.datacenter.name) >> 1  # files have seeds below 2^63


def both_sites(datacenter: Datacenter) -> tuple[Datacenter, ...]:
    """Return ``datacenter``, and its second site if it has one."""
    second = datacenter.second_site
    return (datacenter,) if second is None else (datacenter, second.datacenter)


def sites_of(datacenter: Datacenter) -> tuple[str, ...]:
    """Return the names of both sites; none where there is no second one."""
    second = datacenter.second_site
    return () if second is None else (datacenter.name, second.datacenter.name)


@dataclass(frozen=True, slots=True)
class SiteGroup:
    """VMs that are copied together, at least ``every_s``, to the site that does not serve them.

    ``vms`` and ``order`` are names or patterns. At the other site, VMs start in this order.
    Each of ``port_groups`` is one of the first site, and the one that stands for it at the second.
    """

    name: str
    vms: tuple[str, ...]
    every_s: float = 900.0
    order: tuple[str, ...] = ()
    port_groups: tuple[tuple[str, str], ...] = ()


class RecoveryKind(StrEnum):
    """Cause for which a site starts the VMs of a group. Only a ``FORCED`` one loses changes."""

    PLANNED = "planned"
    FORCED = "forced"
    RESUMED = "resumed"  # the other site has given up its failover
    TEST = "test"
