"""Faults of the distributed switch, which hosts and the VRM apply to themselves."""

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
from fusion.chaos.faults.uplinks import Uplink, struck_hosts, uplinks_of
from fusion.errors import Refused


class UplinkFaultHandler(RecordedFaultHandler):
    """Faults of network cards and physical switches, applied by the agents of their hosts."""

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        if not self._lookup.processes(self.parties(fault)):
            raise Refused(f"{', '.join(fault.targets)}: no host there has a living process")
        return ()

    async def health(self, written: WrittenFault) -> Health:
        applied, targets = self._book.applied_by(written.name), written.fault.targets
        struck = [target for target in targets if applied & self._sharing(written.fault, target)]
        return health_of(written.fault, struck, "is at no host that is on")

    def _sharing(self, fault: Fault, target: str) -> frozenset[str]:
        """Return the parties whose processes apply ``fault`` to ``target``."""
        hosts = self.parties(replace(fault, targets=(target,)))
        return frozenset().union(*map(self._lookup.sharing, hosts))

    def parties(self, fault: Fault) -> Sequence[str]:
        return sorted(struck_hosts(fault, self._uplinks))

    @property
    def _uplinks(self) -> dict[str, Uplink]:
        return uplinks_of(load_datacenter(Path(self._lookup.run.folder)))
