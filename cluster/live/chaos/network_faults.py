"""Faults of the uplinks of hosts and of physical switches, in a datacenter of real processes.

No process is signalled for such a fault. The injector writes it to the fault registry, and the
agent of each host that it concerns reads it there, applies it to its own model of the network, and
marks it as applied. The base class waits for these marks. This handler names the hosts to wait for,
and finds out from the marks whether the fault acts. The hosts depend on the kind of the target:

    an uplink, which is a network card: cna-01.eth0     its host
    a host, whose ports are activated late              that host
    a physical switch                                   all hosts that have uplinks
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cluster.live.chaos.process_faults import RecordedFaultHandler
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.run_state import RecordedProcess
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.runtime.injector import Health, health_of
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import Uplink, affected_hosts, uplinks_of
from fusion.errors import Refused


class UplinkFaultHandler(RecordedFaultHandler):
    """Faults of network cards and physical switches, applied by the agents of their hosts."""

    def parties(self, fault: Fault) -> Sequence[str]:
        """Return the hosts whose agents apply ``fault``."""
        return sorted(affected_hosts(fault, self._load_uplinks()))

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        """Return the processes that ``fault`` affects directly, which are none.

        It is called before the fault is recorded. Raises ``Refused`` if no agent could apply it.
        """
        living_processes = self._lookup.processes(self.parties(fault))
        if not living_processes:
            raise Refused(f"{', '.join(fault.targets)}: no host there has a running process")
        return ()

    async def health(self, written: WrittenFault) -> Health:
        """Return whether the fault acts, and which of its targets it has missed.

        A target is affected if the process of any of its hosts has applied the fault.
        """
        fault = written.fault
        applied_by = self._book.applied_by(written.name)
        affected_targets = [
            target for target in fault.targets if applied_by & self._process_names(fault, target)
        ]
        return health_of(fault, affected_targets, why="isn't on any powered-on host")

    def _process_names(self, fault: Fault, target: str) -> frozenset[str]:
        """Return all names under which the processes of the hosts of ``target`` may leave a mark.

        Several hosts can share a process, which has the name of only one of them.
        """
        hosts = self.parties(replace(fault, targets=(target,)))
        return frozenset(name for host in hosts for name in self._lookup.sharing(host))

    def _load_uplinks(self) -> dict[str, Uplink]:
        """Return the uplinks of all hosts by name, from the datacenter that the run has saved."""
        return uplinks_of(load_datacenter(Path(self._lookup.run.folder)))
