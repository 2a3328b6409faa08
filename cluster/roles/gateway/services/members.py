"""The members of majorities, on their present hosts at both sites."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.roles.gateway.guest_client import GuestClient
from cluster.roles.gateway.sites import FollowedSites
from fusion.availability.services.member_links import MemberLinks
from fusion.chaos.splits.lanes import Lanes


class FollowedMembers:
    """Keeps ``links`` up to date as members move. ``lanes`` has those of each site, ours first."""

    def __init__(
        self,
        links: MemberLinks,
        guests: GuestClient,
        sites: FollowedSites | None,
        lanes: Callable[[], Sequence[Lanes]],
        now_s: Callable[[], float],
    ) -> None:
        self._links = links
        self._sites = sites
        self._lanes = lanes
        self._now_s = now_s
        self._guests = (guests,) if sites is None else sites.guests
        for each in self._guests:
            each.locations.moved.follow(self._note_move)
        if sites is not None:
            sites.moved.follow(self._note_move)

    def note_links(self) -> None:
        hosts = map(self._hosts_at, self._guests)
        self._links.note(self._now_s(), *zip(self._lanes(), hosts, strict=False))

    def _note_move(self, vm: str) -> None:
        if vm in self._links.members and any(self._lanes()):
            self.note_links()

    def _hosts_at(self, site: GuestClient) -> dict[str, str]:
        """Return the host of each member that is served at ``site``."""
        host_of = {}
        for vm in self._links.members:
            is_there = self._sites is None or self._sites.guests_of(vm) is site
            if is_there and (location := site.locations.last_location(vm)):
                host_of[vm] = location.host
        return host_of
