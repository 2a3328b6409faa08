"""Uplinks of hosts and physical switches, as faults change them."""

from __future__ import annotations

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.late_ports import LatePorts
from cluster.roles.agent.networks.parts import NetworkContext
from cluster.roles.agent.networks.port_rates import PortRates
from fusion.chaos.faults.uplinks import LinkState, Uplink


class HostLinks:
    """State of the links of the hosts of a process, for everything that depends on it."""

    def __init__(
        self, switches: HostSwitches, rates: PortRates, context: NetworkContext | None = None
    ) -> None:
        self._switches = switches
        self._rates = rates
        self._context = context
        self._late_ports = None if context is None else LatePorts(context)
        #: Links that do not work as they should; read-only.
        self.state = LinkState()

    def apply(self, state: LinkState) -> None:
        """Replace the state of all links."""
        before, self.state = self.state, state
        for name in before.switches_down:
            if name not in state.switches_down:
                self.set_physical_switch(name, up=True)
        for name in state.switches_down:
            if name not in before.switches_down:
                self.set_physical_switch(name, up=False)
        for uplink in {**before.shares, **state.shares}:
            share = state.shares.get(uplink, 1.0)
            if share != before.shares.get(uplink, 1.0):
                self.set_uplink(uplink.host, uplink.nic, share)
                if not share or not before.shares.get(uplink, 1.0):
                    self._report_change(uplink, up=share > 0)

        if self._late_ports is not None and state.delays_s != before.delays_s:
            self._late_ports.set_delays(state.delays_s)

    def report(self, host: str) -> None:
        """Notify the VRM of the uplinks of ``host``, which has booted, if any has no link."""
        without = self._without_link(host)
        if without:
            self._notify(host, f"has no link on {', '.join(without)}", severe=True)

    def _report_change(self, uplink: Uplink, *, up: bool) -> None:
        """Notify the VRM that an uplink of a host here has a link again, or none."""
        context, without = self._context, self._without_link(uplink.host)
        if context is None or all(spec.name != uplink.host for spec in context.host_group.specs):
            return
        if not up:
            if uplink.host in context.host_group.powered:  # otherwise once it has booted
                self._notify(uplink.host, f"has no link on {uplink.nic}", severe=True)
            return
        rest = f", but still none on {', '.join(without)}" if without else ""
        self._notify(uplink.host, f"has a link on {uplink.nic} again{rest}", severe=bool(without))

    def _without_link(self, host: str) -> list[str]:
        return [
            each.nic for each, share in self.state.shares.items() if (each.host, share) == (host, 0)
        ]

    def _notify(self, host: str, predicate: str, *, severe: bool) -> None:
        context = self._context
        if context is not None and context.notices is not None:
            context.notices.add_about_host("host.uplink", host, predicate, severe=severe)
            context.host_group.vms_changed.set()

    def set_uplink(self, host: str, nic: str, share: float) -> None:
        """Set the ``share`` of its bandwidth that an uplink has: 0 if it is down."""
        self._switches.set_uplink(host, nic, up=share > 0)
        self._rates.set_uplink(host, nic, share)

    def set_physical_switch(self, name: str, *, up: bool) -> None:
        """Note that a physical switch works, or that it failed."""
        self._switches.set_physical_switch(name, up=up)
