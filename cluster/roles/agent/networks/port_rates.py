"""Bandwidth of ports and uplinks on the hosts of a process."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np

from cluster.roles.agent.host.timer import InstantTimer
from cluster.roles.agent.networks.bulk_figures import BulkFigures
from cluster.roles.agent.networks.bulk_hogs import BulkHogs
from cluster.roles.agent.networks.bulk_peers import BulkPeers
from cluster.roles.agent.networks.bulk_ports import BulkPorts
from cluster.roles.agent.networks.bulk_transfers import BulkTransfers
from cluster.roles.agent.networks.dom0_work import Dom0Work
from cluster.roles.agent.networks.host_flows import HostFlows
from cluster.roles.agent.networks.message_batches import MessageBatches
from cluster.roles.agent.networks.parts import NetworkContext, NetworkPart
from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.quiet import SkipConditions
from fusion.arrays import Bools, Codes, Floats, Ints
from fusion.fleet.view import CODE_OF, FleetView
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.division import Division
from fusion.networks.shaping.packet_cost import CoreSpeed
from fusion.networks.shaping.ports import Offers
from fusion.vms.states import VmState

#: Least time between two updates of rates. Real networks need longer, for example to notice that an
#: uplink has failed.
GAP_S = 0.05

#: States of VMs whose guests send and receive.
_WORKING = [CODE_OF[VmState.RUNNING], CODE_OF[VmState.MIGRATING]]


class PortRates(NetworkPart):
    """Limits of ports, congestion of uplinks, and bulk transfers between VMs.

    Changes are applied together, at most every ``GAP_S``. Without changes nothing happens: there is
    one timer, for the next transfer or burst to end.
    """

    def __init__(self, context: NetworkContext) -> None:
        self._context = context
        switches, specs = context.switches, context.host_group.specs
        self._clock, self._host_group = context.clock, context.host_group
        hosts = {spec.name: row for row, spec in enumerate(specs)}
        nics = [(spec.name, nic) for spec in specs for nic in spec.nics]
        self._uplinks = {(host, nic.name): 1 + row for row, (host, nic) in enumerate(nics)}
        self._built_bps = np.array([0.0, *(nic.link_bps for _, nic in nics)])
        cores = np.array([spec.dom0.vcpus for spec in specs], np.float64)
        self._traffic = BulkTraffic(
            self._built_bps, cores, CoreSpeed(), context.clock.now(), slack_s=GAP_S
        )
        #: Work of Dom0 beside switching.
        self.dom0 = Dom0Work(
            hosts, cores, self._set_other_work, lambda: self._traffic.division().dom0_pace
        )
        configured = context.surroundings.traffic
        #: Migrations on network cards of VMs.
        self.host_flows = HostFlows(specs, self._traffic, self._uplinks, self._change_soon)
        self._ports = BulkPorts(
            switches,
            self._traffic,
            hosts,
            self._uplinks,
            every=bool(configured),
        )
        process = context.surroundings.process_of.get(specs[0].name, context.party)
        self._peers = BulkPeers(context, process, self._note_change, self._note_offers)
        self._transfers = BulkTransfers(
            process=process,
            switches=switches,
            traffic=self._traffic,
            peers=self._peers,
            transfers=configured.transfers,
            interval_s=context.interval_s,
        )
        self._hogs = BulkHogs(self._traffic)
        self._batches = MessageBatches(self._traffic)
        self._timer = InstantTimer(context.clock, next_s=self._next_instant, fire=lambda: None)
        self._view_states: Codes | None = None  # at the last view
        self._config = switches.config
        self._uplinks_changed = False
        self._outdated = True  # VMs, their places or the network have changed
        self._offers: list[Offers] = []  # of other processes, to be applied
        self._published: Division | None = None  # whose offers the other processes have
        self._ready_s = -math.inf  # instant from which changes can be applied
        self._only_locates = False  # the timer is set only for a request for locations
        figures = BulkFigures(context.host_group, self._traffic, self._uplinks, self._advance)
        self._figures = figures
        #: See ``BulkFigures``.
        self.bulk_bytes, self.bulk_rates = figures.bulk_bytes, figures.bulk_rates
        self.uplink_loads, self.dom0_loads = figures.uplink_loads, figures.dom0_loads
        if switches.enabled:
            context.services.serve(self._peers)
            switches.states.append(self)
            switches.changed.follow(self._note_change)
            context.host_group.viewed.follow(self._follow)

    def keep_running(self) -> None:
        self._context.background.keep_running("sharing bandwidth", self._timer.run)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Let requests for locations be delayed: they go on for as long as a receiver is down."""
        if self._only_locates:
            conditions.rescheduled.append(self._timer)

    # Messages

    def delays(
        self,
        vm: Ints,
        vnic: Ints,
        size_bits: Floats,
        *,
        sent: bool,
        local: Bools | None = None,
    ) -> Floats:
        """Return the delays of messages ``[M]`` that ports here send or receive, in seconds.

        A message that a port drops has an infinite delay. ``local`` ones stay on their host, and
        use no uplink.
        """
        if not len(self._ports):
            return np.zeros(len(vm))
        batch = self._batches.find(vm, vnic, sent=sent, local=local)
        if not batch.limited:
            return batch.wait_s
        buckets = self._traffic.sent if sent else self._traffic.received
        at_s = np.full(len(vm), self._clock.now())
        delay_s: Floats = batch.wait_s + buckets.send(batch.row, at_s, size_bits)
        return delay_s

    def exchange_wait_s(self, vm: int) -> float:
        """Return the time that a request and its answer wait at the first port of a VM, without
        sending either. It is infinite if the port has a limit.
        """
        if not len(self._ports):
            return 0.0
        port = np.array([vm], np.int64), np.zeros(1, np.int64)
        both = [self._batches.find(*port, sent=sent, local=None) for sent in (False, True)]
        return sum(math.inf if each.limited else float(each.wait_s[0]) for each in both)

    # State that goes with VMs

    def export(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Write the tokens and the transfers of a VM into ``states``."""
        self._advance()
        self._ports.export(vm, states)
        for port in self._context.switches.ports(vm)[:1]:
            self._transfers.export(port.vm, states[0])

    def restore(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Continue with the tokens and transfers in ``states``."""
        self._advance()
        self._transfers.stop_at(vm)
        self._hogs.set_rate(vm, 0.0)
        self._hogs.stop_at(vm)
        self._ports.connect(vm, states)
        self._figures.forget_ports(vm)
        for state in states[:1]:
            self._transfers.restore(state)
        self._note_change()

    # Uplinks and Dom0

    def set_uplink(self, host: str, nic: str, share: float) -> None:
        """Set the ``share`` of its bandwidth that an uplink has: 0 if it is down."""
        row = self._uplinks.get((host, nic))
        if row is not None:
            self._advance()
            self._traffic.set_uplink(row, share * self._built_bps[row])
            self.host_flows.choose_card(host)
            self.choose_uplinks()

    def choose_uplinks(self) -> None:
        """Let all ports use the uplinks that the switch chooses now."""
        self._uplinks_changed = True
        self._note_change()

    def _set_other_work(self, cores: Floats) -> None:
        self._change_soon()
        self._traffic.set_other_work(cores)

    # Faults

    def hog(self, vm: int, rate_bps: float) -> None:
        """Let the guest of a VM here send ``rate_bps`` more over its first port, to clients, until
        set to 0. It ends when the VM leaves.
        """
        self._hogs.set_rate(vm, rate_bps)
        if rate_bps and not self._ports.every:  # others notice it, too
            self._ports.every = self._uplinks_changed = True
        self._note_change()

    # Changes

    def _follow(self, view: FleetView) -> None:
        if view.vms.state is not self._view_states:
            self._view_states = view.vms.state
            self._note_change()

    def _note_change(self) -> None:
        """Update transfers soon, once for all changes until then."""
        self._outdated = True
        self._timer.reschedule_soon()

    def _note_offers(self, offers: Offers) -> None:
        """Apply the offers of another process soon."""
        self._offers.append(offers)
        self._timer.reschedule_soon()

    def _change_soon(self) -> None:
        """Prepare for a change of the traffic, which takes effect soon."""
        self._advance()
        self._timer.reschedule_soon()

    def _next_instant(self) -> float:
        """Apply all changes if it is time; return the instant at which there is more to do."""
        now_s = self._clock.now()
        self._advance()
        changed = self._outdated or self._offers or self._traffic.division() is not self._published
        self._only_locates = False
        if changed and now_s < self._ready_s:
            return self._ready_s
        if changed:
            self._ready_s = now_s + GAP_S
            self._apply_changes()
        request_s = self._transfers.locate_missing(now_s)
        change_s = self._traffic.next_change() + GAP_S
        self._only_locates = math.isinf(change_s)
        return min(change_s, request_s)

    def _apply_changes(self) -> None:
        if self._offers:
            columns = zip(*self._offers, strict=True)
            self._traffic.set_offers(Offers(*map(np.concatenate, columns)))
            self._offers.clear()
        if self._outdated:
            self._outdated = False
            self._update()
        self.host_flows.update()
        self._published = self._traffic.division()
        if self._transfers.any:
            self._peers.publish(self._transfers.offers())

    def _advance(self) -> None:
        """Advance the traffic to the present."""
        if ended := self._traffic.advance(self._clock.now()):
            self._transfers.end(ended)
            self._note_change()

    def _update(self) -> None:
        """Update ports and transfers to the present VMs and settings."""
        vms = self._host_group.current_view().vms
        if self._uplinks_changed or self._config is not self._context.switches.config:
            self._uplinks_changed, self._config = False, self._context.switches.config
            self._ports.update()
        if self._transfers.any or self._hogs:
            numbers = vms.number.tolist()
            rows = np.isin(vms.state, _WORKING).nonzero()[0].tolist()
            working = {vms.names[row]: numbers[row] for row in rows}
            self._transfers.update(working, dict(zip(vms.names, numbers, strict=True)))
            self._hogs.update({*working.values()})
        self._ports.keep({*vms.number.tolist()})
