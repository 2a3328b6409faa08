"""Places of the machines on the hosts' switches, as the processes of hosts have reported them."""

from __future__ import annotations

from collections.abc import Iterable
from weakref import WeakValueDictionary

from cluster.programs.guest import Guest
from cluster.programs.messages import FromHost
from cluster.programs.network.messages import HostsSwitch
from fusion.chaos.faults.uplinks import LinkState, Uplink
from fusion.networks.switching.config import NetworkConfig
from fusion.programs.passages import SwitchView
from fusion.programs.ways import End


class Topology:
    """Has ports and uplinks only where the datacenter ``has_switch``."""

    def __init__(self, *, has_switch: bool) -> None:
        #: Bandwidths of all uplinks.
        self.cards_bps: dict[Uplink, float] | None = {} if has_switch else None
        #: Ends of guests by their links. A guest between two hosts keeps its last one.
        self.ends: dict[str, End] = {}
        #: State of the switch as each agent process has reported it, by the name of its feed.
        self._by_source: dict[str, HostsSwitch] = {}
        #: The same objects, by the hosts of each process.
        self._by_host: dict[str, HostsSwitch] = {}
        self._views = WeakValueDictionary[object, SwitchView]()

    def take(self, source: str, message: FromHost) -> None:
        if "switch" in message:
            changes = message["switch"]
            self._by_source.setdefault(source, HostsSwitch(self._shared_view)).add(changes)
            if cards := changes.get("cards"):
                new = {Uplink(host, nic): link_bps for host, nic, link_bps in cards}
                self.cards_bps = (self.cards_bps or {}) | new
        if source in self._by_source:
            hosts = (fact["host"] for fact in message.get("facts", ()))
            self._by_host |= dict.fromkeys(hosts, self._by_source[source])

    def place(self, guests: Iterable[Guest]) -> None:
        """Bring ``ends`` up to date."""
        for guest in guests:
            link = guest.link.name
            if host := guest.status.host:
                switch = self._by_host.get(host)
                on_switch = (switch.port(guest.number, host), switch.view()) if switch else ()
                self.ends[link] = End(link, host, *on_switch, address=guest.address)
            elif not guest.status.state.has_processes:  # another port may get its address
                self.ends.pop(link, None)

    def _shared_view(self, config: NetworkConfig, links: LinkState) -> SwitchView:
        """Return one view for all hosts that agree, so that each way is traced once."""
        key = config.revision, frozenset(links.shares.items()), links.switches_down
        view = self._views.get(key)
        if view is None or view.config != config:
            view = self._views[key] = SwitchView(config, links)
        return view
