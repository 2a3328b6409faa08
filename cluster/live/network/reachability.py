"""``Reachability`` of a live datacenter, from the files that all its processes share."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import SavedTopology
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import LinkState
from fusion.chaos.splits.lanes import SERVICE, Lanes
from fusion.chaos.splits.reachability import Reachability


class RecordedReachability:
    """The links as of the last ``update``. No file is read while the network has no fault.

    ``state`` returns the present state of the run, if it has one.
    """

    def __init__(self, topology: SavedTopology, state: Callable[[], RunState | None]) -> None:
        self.topology = topology
        self._state = state
        self._inputs: object = None
        self._present: Reachability | None = None

    @property
    def link_faults(self) -> list[Fault]:
        return self._present.link_faults if self._present else []

    @property
    def service_lanes(self) -> Lanes:
        return self._present.lanes(SERVICE) if self._present else Lanes()

    @property
    def uplinks(self) -> LinkState:
        return self._present.uplinks if self._present else LinkState()

    def stopped_during_fault_of(self, pool: str) -> Sequence[str]:
        """Return the hosts that are off or hang, if the planes of ``pool`` have a fault."""
        has_fault = self._present is not None and pool in self._present.pools
        state = self._state() if has_fault else None
        return state.down_hosts if state else ()

    def update(self, in_force: Sequence[WrittenFault], now_s: float) -> bool:
        """Follow the faults and the run; return whether any input has changed."""
        faults = [each.fault for each in in_force if _is_of_network(each)]
        if not faults:
            had_faults = self._present is not None
            self._inputs = None
            self._present = None
            return had_faults
        state = self._state()
        active_nodes = state.active_nodes if state else {}
        absent_hosts = state.absent_hosts if state else frozenset()
        datacenter = self.topology.read()
        acting = [(it.acts_at(now_s), it.has_links_after(now_s - it.at_s)) for it in faults]
        inputs = (faults, acting, self.topology.version, active_nodes, absent_hosts)
        if inputs == self._inputs:
            return False
        self._inputs = inputs
        self._present = Reachability(
            datacenter, faults, now_s, active_nodes=active_nodes, absent_hosts=absent_hosts
        )
        return True


def _is_of_network(written: WrittenFault) -> bool:
    spec = written.fault.kind.spec
    return (spec.of_links_or_uplinks or spec.cuts_site_line) and not written.of_management
