"""Groups of VMs that two sites replicate, and the other site, as they are stored."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.site_replication.outgoing import LoadChanges
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.runtime.parties import VRM, at_site
from fusion.availability.sites import LineSpec
from fusion.base.names import some_of, suggestion
from fusion.errors import NotFound, Refused
from fusion.policy.site_line import describe_load
from fusion.policy.sites import GroupSeat, SiteRole, end, may_start, restart

#: Fields that are stored; the others are of one run of the VRM.
_STORED = (
    *("name", "first", "seat", "settings", "members", "copied_s", "copied_bytes", "lasted_s"),
    *("starts", "late"),
)

_SEAT = ColumnCodec(
    ["number", "role"],
    lambda seat: (seat.number, seat.role),
    lambda number, role: restart(GroupSeat(number, SiteRole(role))),
)


class OtherSite(NamedTuple):
    """The other datacenter. Without an ``address``, its VRM runs on the same machine.

    Copies that are sent there share ``bandwidth_bps``.
    """

    name: str
    address: str = ""
    bandwidth_bps: float = LineSpec().bandwidth_bps

    @property
    def vrm(self) -> str:
        """Name of its VRM in the network."""
        return at_site(VRM, self.address or self.name)


@dataclass(slots=True, eq=False)
class SiteGroup:
    """A group, at one of its sites.

    ``copied_s`` is the instant of the last complete copy by the clock of this site, and that of the
    protection before the first one; after a planned failover, that of the failover, up to which
    nothing has changed. The last copy had ``copied_bytes`` and ``lasted_s``. It is ``late`` while
    there is an alarm about its age. While the group ``starts``, its VMs are to be started here.

    ``other`` is the seat of the other site as it stated that last, with its ``other_problem``.
    ``reason`` is why the last procedure here did not succeed. The next copy is ``urgent`` after a
    change of the settings. The last failover to this site was ``ordered_s``.

    ``refused`` is the number of the last request for the group that came while management was down
    here, and ``other_refused`` is the same of the other site. The copies of ``lost_vms`` were lost
    with their datastore, at the site that follows.
    """

    name: str
    first: bool
    seat: GroupSeat
    settings: pb.GroupSettings
    members: pb.GroupMembers
    copied_s: float = 0.0
    copied_bytes: int = 0
    lasted_s: float = 0.0  # without the time that the changes of disk loads took
    starts: bool = False
    late: bool = False
    urgent: bool = False
    ordered_s: float = 0.0
    other: GroupSeat | None = None
    other_problem: str = ""
    other_ended: bool = False
    refused: int = 0
    other_refused: int = 0
    #: Guests that did not shut down for the last release, here and at the other site.
    forced_stops: tuple[str, ...] = ()
    other_forced_stops: tuple[str, ...] = ()
    lost_vms: tuple[str, ...] = ()
    reason: str = ""
    changed: Broadcast = field(default_factory=Broadcast)
    #: Writes of its disk loads, if it has any here, and the arrays answer.
    changes: LoadChanges | None = None
    #: Last instant at which a planned failover waited for such writes to cross the line.
    drained_s: float = -math.inf

    @property
    def waiting_bytes(self) -> int:
        return 0 if self.changes is None else self.changes.waiting_bytes

    @property
    def loss(self) -> str:
        """Clause on the ``lost_vms``, if there are any."""
        vms = some_of(self.lost_vms)
        return vms and f"the copy of {vms} was lost with its datastore's disks"

    @property
    def ended(self) -> bool:
        """Whether it was ended here alone. Only the other site still gets to see it then."""
        return bool(self.members.ended_with)


class GroupLog:
    """The other site, if there is one, and all groups by name."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._table = Table(core.store, "site_groups", SiteGroup, _STORED, {"seat": _SEAT})
        self._groups = {group.name: group for group in self._table.read("ORDER BY name")}
        rows = core.store.read("SELECT name, address, bandwidth_bps FROM sites")
        self.other: OtherSite | None = OtherSite(*rows[0]) if rows else None
        #: Notifies of new and removed groups.
        self.changed = Broadcast()
        self._barred: dict[SiteGroup, list[Vm]] = {}
        for group in self._groups.values():
            if group.ended:
                group.seat = end(group.seat)
            self._bar(group)

    def __iter__(self) -> Iterator[SiteGroup]:
        return iter([*self._groups.values()])

    def __contains__(self, group: SiteGroup) -> bool:
        return self._groups.get(group.name) is group

    def replicated(self) -> list[SiteGroup]:
        """Return the groups that were not ended."""
        return [group for group in self._groups.values() if not group.ended]

    def find(self, name: str) -> SiteGroup | None:
        return self._groups.get(name)

    def group(self, name: str) -> SiteGroup:
        """Return a group. Raises ``NotFound``."""
        group = self._groups.get(name)
        if group is None or group.ended:
            hint = suggestion(
                name,
                [each.name for each in self.replicated()],
                "'fusion site status' shows all groups",
            )
            raise NotFound(f"group {name!r} not found at this site; {hint}")
        return group

    def group_of(self, vm: Vm) -> SiteGroup | None:
        """Return the group that has ``vm``."""
        has = (group for group in self.replicated() if vm.id in group.members.ids)
        return next(has, None)

    def vms(self, group: SiteGroup) -> list[Vm]:
        """Return the VMs of a group that exist here, in the order of their start."""
        found = map(self._core.inventory.known_vm, group.members.ids)
        return [vm for vm in found if vm is not None]

    def partner(self) -> OtherSite:
        """Return the other site. Raises ``Refused`` if there is none."""
        if self.other is None:
            raise Refused(
                "this datacenter isn't paired with another site; pair them with 'fusion site pair'"
            )
        return self.other

    def why_line_lags(self) -> str:
        """Return a clause if the guests here write more than the line carries; else empty."""
        change_bps = 8.0 * sum(group.changes.bytes_s for group in self if group.changes)
        if self.other is None or not 0.0 < self.other.bandwidth_bps < change_bps:
            return ""
        return describe_load(change_bps, self.other.bandwidth_bps)

    def check_served(self, group: SiteGroup, hint: str) -> None:
        """Raise ``Refused`` unless a group is served here, and its start has ended."""
        site, name = self.partner().name, group.name
        if group.seat.role is not SiteRole.SERVING:
            raise Refused(f"group {name} is active at {site}; {hint}")
        if not group.seat.sure:
            raise Refused(f"group {name} may now be active at {site}, which hasn't responded yet")
        if group.starts:
            raise Refused(f"the VMs in group {name} are being started; wait, or cancel that task")

    # Changes, each stored before anything follows from it

    def pair(self, other: OtherSite | None) -> None:
        with self._core.store.transaction():
            self._core.store.write("DELETE FROM sites")
            if other is not None:
                self._core.store.write("INSERT INTO sites VALUES (?, ?, ?)", other)
        self.other = other
        self.changed.notify()

    def add(self, group: SiteGroup) -> None:
        """Store a new group."""
        self._groups[group.name] = group
        self.put(group)
        self.changed.notify()

    def put(self, group: SiteGroup) -> None:
        """Store a changed group, unless it was removed meanwhile."""
        if group in self:
            self._table.put(group)
            self._bar(group)
            group.changed.notify()

    def sit(self, group: SiteGroup, seat: GroupSeat) -> None:
        """Give a group another seat."""
        if group.seat != seat:
            if group.seat.role is not seat.role:
                group.reason = group.members.ended_with = ""  # the other site has need of it
            group.seat = seat
            self.put(group)

    def remove(self, group: SiteGroup) -> None:
        """Forget a group; its VMs stay, and are like any others."""
        del self._groups[group.name]
        self._core.store.write("DELETE FROM site_groups WHERE name = ?", (group.name,))
        self._unbar(group)
        group.changed.notify()
        self.changed.notify()

    def _bar(self, group: SiteGroup) -> None:
        """Let the VMs of a group start here, or bar them."""
        site = self.other.name if self.other is not None else "the other site"
        reason = why_barred(group, site)
        if not reason:
            self._unbar(group)
            return
        for vm in self._barred.get(group, ()):
            vm.holds.unbar()
        self._barred[group] = self.vms(group)
        for vm in self._barred[group]:
            vm.holds.bar(reason)

    def _unbar(self, group: SiteGroup) -> None:
        vms = self._barred.pop(group, ())
        for vm in vms:
            vm.holds.unbar()
        if any(vm.failing_over for vm in vms):
            self._core.hooks.room_made()  # their restarts have waited


async def next_change(core: Core, group: SiteGroup, limit_s: float | None) -> None:
    """Return when ``group`` changes, or after ``limit_s``."""
    with suppress(TimeoutError):
        async with core.clock.timeout(limit_s):
            await group.changed.wait()


async def next_change_or_turn(core: Core, group: SiteGroup, left_s: float | None) -> None:
    """Return when ``group`` changes, or when routine work for it is due in ``left_s``.

    The timer belongs to ``group.changed``, by which it is declared as one that a skip may pass.
    """
    timer = None if left_s is None else core.clock.call_later(left_s, group.changed.notify)
    try:
        await group.changed.wait()
    finally:
        if timer is not None:
            timer.cancel()


def note_stopped(group: SiteGroup, vms: Sequence[Vm]) -> None:
    """Record the VMs that operators have stopped, so that no failover starts them."""
    if not group.starts:
        group.settings.stopped[:] = [vm.name for vm in vms if is_stopped(vm)]


def is_stopped(vm: Vm) -> bool:
    """Return whether an operator has stopped ``vm``; a hibernated one boots after a failover."""
    return vm.desired is Desired.STOPPED and not vm.image_epoch


def why_barred(group: SiteGroup, site: str) -> str:
    """Return why VMs of a group cannot be used here, as the end of a sentence, if they cannot."""
    seat = group.seat
    if may_start(seat):
        return ""
    if seat.role is SiteRole.SERVING:
        return (
            f"is in group {group.name}, which may now be active at {site}; waiting for that site "
            "to respond"
        )
    if seat.role is SiteRole.OVERTAKEN:
        return f"is in group {group.name}, which {site} took over by force"
    if seat.role is SiteRole.RELEASING:
        return f"is in group {group.name}, which {site} is taking over"
    return f"is in group {group.name}, which is active at {site}"
