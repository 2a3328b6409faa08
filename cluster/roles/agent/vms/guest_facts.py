"""Facts about the guests of a process, for a follower outside the emulated network."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.links import HostLinks
from cluster.roles.agent.vms.guest_disks import GuestDisks
from cluster.roles.agent.vms.vm_copies import VmCopies
from fusion.fleet.view import FleetView
from fusion.programs.facts import GuestFact, GuestState


class GuestFacts:
    """Source of one fact for each guest. It does nothing while nobody follows it."""

    def __init__(
        self, core: AgentCore, copies: VmCopies, switches: HostSwitches, links: HostLinks
    ) -> None:
        #: Network of the guests; read-only.
        self.switches, self.links = switches, links
        self.hosts = core.host_group.specs
        self.disks = GuestDisks(core, copies)
        self._core = core
        self._copies = copies

    def follow(self, changed: Callable[[], None]) -> None:
        """Call ``changed`` whenever ``now`` may return something else."""
        group, clock = self._core.host_group, self._core.clock
        revision, is_due = -1, False

        def after_view(_: FleetView) -> None:
            nonlocal revision
            if revision != (revision := group.revision):  # most views differ only in loads
                changed()

        def after_ports() -> None:
            nonlocal is_due
            if not is_due:  # once for all VMs that start together
                is_due = True
                clock.call_later(0.0, catch_up)

        def catch_up() -> None:
            nonlocal is_due
            is_due = False
            changed()

        group.viewed.follow(after_view)
        self._copies.changed.follow(changed)
        self.switches.changed.follow(after_ports)

    def now(self) -> list[GuestFact]:
        """Return the facts of all copies of VMs on these hosts."""
        now_s, facts = self._core.clock.now(), []
        for guest in self._core.host_group.guests():
            if (copy := self._copies.get(guest.host, guest.number)) is None:
                continue
            state, cause = guest.state, guest.cause
            if state.executes and not copy.leased(now_s):  # the host is about to freeze it
                state, cause = GuestState.PAUSED, "its lease has expired"
            ports = self.switches.messages(guest.number)
            facts.append(
                GuestFact(
                    vm=copy.name,
                    number=guest.number,
                    host=guest.host,
                    epoch=copy.epoch,
                    boot=guest.boot,
                    state=state,
                    cause=cause,
                    arrived=guest.arrived,
                    kept=guest.leaves or copy.gate is not None,
                    address=next(iter(ports[0].addresses), "") if ports else "",
                )
            )
        return facts

    def report(self, host: str, number: int, kind: str, predicate: str, *, severe: bool) -> None:
        """Send an event about a guest to the VRM, if ``host`` still has it."""
        if (copy := self._copies.get(host, number)) is not None:
            self._core.dated.add_about_vm(kind, copy, predicate, severe=severe)
