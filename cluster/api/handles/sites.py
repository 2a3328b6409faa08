"""Two sites, and the groups of VMs that are copied between them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Literal, overload

from cluster.api import values
from cluster.api.connection import Connection, SiteDirectory
from cluster.api.handles.alarms import WithAlarms
from cluster.api.handles.availability import WithAvailability
from cluster.api.handles.balancing import WithBalancing
from cluster.api.handles.clusters import WithClusters
from cluster.api.handles.events import WithEvents
from cluster.api.handles.faults import WithFaults
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.hosts import WithHosts
from cluster.api.handles.names import plain_names
from cluster.api.handles.networks import WithNetworks
from cluster.api.handles.pairs import WithVrm
from cluster.api.handles.site_records import Recovery, SiteGroupFields, SitesStatus, SiteSummary
from cluster.api.handles.status import WithStatus
from cluster.api.handles.storage import WithStorage
from cluster.api.handles.tasks import Task, submitted
from cluster.api.handles.vms import Vm, WithVms
from cluster.api.operations import site_protection, site_recovery
from cluster.api.operations import sites as operations
from cluster.api.operations.rows import Row
from cluster.api.values import Duration
from cluster.api.worlds.site_driver import driver_at
from cluster.rpc.site_groups import group_row
from fusion.errors import FusionError, NotFound

__all__ = ["Site", "SiteGroup", "SiteGroups", "Sites"]


class Site(
    WithVms,
    WithHosts,
    WithClusters,
    WithStorage,
    WithNetworks,
    WithEvents,
    WithAlarms,
    WithAvailability,
    WithVrm,
    WithBalancing,
    WithStatus,
    WithFaults,
):
    """One of two sites, with its own ``vms``, ``hosts`` and so on, like a ``Datacenter``."""

    @property
    def name(self) -> str:
        """The site's name."""
        return self._driver.name

    def __eq__(self, other: object) -> bool:
        return other._driver is self._driver if isinstance(other, Site) else other == self.name

    def __hash__(self) -> int:
        return hash(self.name)

    def __repr__(self) -> str:
        return f"<Site {self.name}>"


class SiteGroup(SiteGroupFields, Handle):
    """A group of VMs replicated to the other site. You can use it even while one site is lost."""

    async def _read(self, connection: Connection) -> Row:
        return group_row((await operations.ask_sites(connection.sites)).group(self._key))

    @overload
    def test(self, *, keep: Duration = 0, wait: Literal[True] = True) -> Recovery: ...
    @overload
    def test(self, *, keep: Duration = 0, wait: Literal[False]) -> Task: ...
    def test(self, *, keep: Duration = 0, wait: bool = True) -> Recovery | Task:
        """Start the copies in an isolated network; remove them ``keep`` after they all respond."""
        return self._recover(lambda sites: site_recovery.try_recovery(sites, self._key, keep), wait)

    @overload
    def fail_over(
        self, *, to: Site | str | None = None, force: bool = False, wait: Literal[True] = True
    ) -> Recovery: ...
    @overload
    def fail_over(
        self, *, to: Site | str | None = None, force: bool = False, wait: Literal[False]
    ) -> Task: ...
    def fail_over(
        self, *, to: Site | str | None = None, force: bool = False, wait: bool = True
    ) -> Recovery | Task:
        """Fail over to the second site, or to ``to``. The other site sends its last changes first.

        With ``force``, that site doesn't have to respond, but any changes since the last copy are
        lost.
        """
        named = _site_name(to, "to")
        return self._recover(
            lambda sites: site_recovery.fail_over(sites, self._key, named, force=force), wait
        )

    @overload
    def fail_back(self, *, force: bool = False, wait: Literal[True] = True) -> Recovery: ...
    @overload
    def fail_back(self, *, force: bool = False, wait: Literal[False]) -> Task: ...
    def fail_back(self, *, force: bool = False, wait: bool = True) -> Recovery | Task:
        """Move the group back to its original site; changes that exist only there are lost."""
        return self._recover(
            lambda sites: site_recovery.fail_back(sites, self._key, force=force), wait
        )

    def discard(self, *, at: Site | str | None = None) -> str:
        """Discard a site's data for the group after a forced site failover; return that site."""
        named = _site_name(at, "at")
        return self._driver.do(lambda it: site_recovery.discard(it.sites, self._key, named))

    def unprotect(
        self, *, at: Site | str | None = None, force: bool = False, wait: bool = True
    ) -> Task:
        """Stop replicating the group and delete its copies; with ``force``, at one site only."""
        named = _site_name(at, "at")
        return self._submit(
            lambda sites: site_recovery.unprotect(sites, self._key, named, force=force), wait
        )

    def _submit(
        self, choose: Callable[[SiteDirectory], Awaitable[site_recovery.GroupOrder]], wait: bool
    ) -> Task:
        async def chosen(connection: Connection) -> site_recovery.GroupOrder:
            return await choose(connection.sites)

        values.switch(wait, "wait")
        order = self._driver.do(chosen)
        return submitted(driver_at(self._driver, order.site), order.send, wait)

    def _recover(
        self, choose: Callable[[SiteDirectory], Awaitable[site_recovery.GroupOrder]], wait: bool
    ) -> Recovery | Task:
        task = self._submit(choose, wait)
        if not wait:
            return task
        ended = task._row()
        row = task._driver.read(lambda it: site_recovery.recovery_of(it, ended))
        if row is None:
            raise FusionError(f"{task.kind} of {self._name} succeeded but left no record")
        return Recovery(row)


class SiteGroups(Collection[SiteGroup]):
    """The protected groups at both sites, by name."""

    _handle, _noun = SiteGroup, "group"

    async def _read(self, connection: Connection) -> list[Row]:
        found = await operations.ask_sites(connection.sites)
        return [group_row(places) for places in found.groups()]


class Sites(Driven):
    """A datacenter and its paired site, by name."""

    def __iter__(self) -> Iterator[Site]:
        async def names(connection: Connection) -> list[str]:
            return connection.sites.names()

        return (Site(driver_at(self._driver, name)) for name in self._driver.read(names))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __contains__(self, wanted: object) -> bool:
        name = wanted.name if isinstance(wanted, Site) else wanted
        return any(site.name == name for site in self)

    def __getitem__(self, name: str | Site) -> Site:
        name = name.name if isinstance(name, Site) else name
        found = {site.name: site for site in self}
        if values.text(name, "site") not in found:
            raise NotFound(f"site {name!r} not found; use {' or '.join(found)}")
        return found[name]

    @property
    def groups(self) -> SiteGroups:
        """The groups of VMs that are replicated between them."""
        return SiteGroups(self._driver)

    def status(self) -> SitesStatus:
        """Have the sites contact each other, and return the state of both and of their groups."""
        found = self._driver.do(lambda it: operations.ask_sites(it.sites, of_each_other=True))
        return SitesStatus(operations.sites_row(found))

    def pair(
        self, other: Site | str, *, address: str = "", bandwidth: float | str = "1Gbit/s"
    ) -> SiteSummary:
        """Pair with the running datacenter ``other``; a simulation can use only its own sites.

        ``address`` is the ``HOST:PORT`` of the other VRM, if it was launched elsewhere.
        """
        name = other.name if isinstance(other, Site) else values.text(other, "other")
        return SiteSummary(
            self._driver.do(
                lambda it: operations.pair(
                    it.sites, it.name, name, address=address, bandwidth=bandwidth
                )
            )
        )

    def unpair(self) -> list[str]:
        """Unpair the sites, which must not have any groups, and return their names."""
        return self._driver.do(lambda it: operations.unpair(it.sites, it.name))

    def protect(
        self,
        group: str,
        vms: Vm | str | Iterable[Vm | str],
        *,
        every: Duration = "15m",
        order: Vm | str | Iterable[Vm | str] = (),
        port_group: Mapping[str, str] | None = None,
        at: Site | str | None = None,
        wait: bool = True,
    ) -> SiteGroup:
        """Replicate ``vms`` (names or patterns) to the other site; call again to change the group.

        ``every`` is the maximum age of a copy, and ``order`` is the VMs' start order at the other
        site. ``port_group`` maps this site's port groups to the other site's. ``at`` selects the
        site if both have matching VMs. With ``wait``, the call returns once the first copy is
        complete.
        """
        values.text(group, "group")
        values.switch(wait, "wait")
        named = None if at is None else self[_site_name(at, "at") or ""].name
        driver = driver_at(self._driver, named) if named else self._driver
        names = plain_names(driver, vms, (Vm,), "vms")
        first = plain_names(driver, order, (Vm,), "order")
        pairs = () if port_group is None else port_group

        async def protect(connection: Connection) -> Row:
            sites = connection.sites
            site = await site_protection.protect(
                sites, named, group, names, every=every, order=first, port_groups=pairs
            )
            return await site_protection.first_copy(sites, site, group, wait=wait)

        return SiteGroup(self._driver, self._driver.do(protect))

    def __repr__(self) -> str:
        return f"<Sites of {self._driver.name}>"


def _site_name(site: Site | str | None, place: str) -> str | None:
    if isinstance(site, Site):
        return site.name
    return None if site is None else values.text(site, place)


class WithSites(Driven):
    """Part of ``Datacenter``."""

    @property
    def sites(self) -> Sites:
        """This datacenter and its paired site, for disaster recovery."""
        return Sites(self._driver)


COMMANDS: dict[str, str] = {
    "site status": "Sites.status",
    "site pair": "Sites.pair",
    "site unpair": "Sites.unpair",
    "site protect": "Sites.protect",
    "site test": "SiteGroup.test",
    "site fail-over": "SiteGroup.fail_over",
    "site fail-back": "SiteGroup.fail_back",
    "site discard": "SiteGroup.discard",
    "site unprotect": "SiteGroup.unprotect",
}
