"""Services of the datacenter file, as the gateway measures them."""

from __future__ import annotations

from bisect import bisect_right
from collections import ChainMap
from collections.abc import Callable, Sequence
from typing import Any

from cluster.rpc.service_history import HistoryReader
from cluster.rpc.service_states import changes_from_message
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.services_pb2 import ListServicesRequest
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.telemetry.state_history.sections.backoff import Backoff
from cluster.telemetry.state_history.sections.clients import PATIENCE_S
from cluster.telemetry.state_history.sections.section import Channel, Patch
from fusion.availability.services.history import continued_by
from fusion.availability.services.outages import Outage
from fusion.availability.services.states import ServiceState
from fusion.health.recent_outages import RECENT_S
from fusion.settings.services import ServiceSpec


class Services:
    """The table ``services``, with a row for each state of a service.

    ``lost`` and ``unmeasured`` are the totals at its beginning, and ``rates`` what each second
    adds to them. The latest rows are provisional, and may be replaced.
    """

    def __init__(self, gateway: Channel, services: Sequence[ServiceSpec]) -> None:
        self._reader = HistoryReader(gateway)
        self._services = {service.name: service for service in services}
        self._rows: dict[str, dict[str, Any]] = {}  # that may still change, by service and key
        self._states: dict[str, list[ServiceState]] = {}  # that accounts still need
        self._backoff = Backoff()

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if self._backoff.skip_sample(states.now_s):
            return
        changed = await self._reader.read(PATIENCE_S)
        # At the launch, the gateway starts after the VRM.
        if self._reader.checksums and not self._reader.was_answered:
            self._backoff.begin(states.now_s)
        for name in changed if self._rows else self._services:
            patch.replace_rows("services", self._rows.get(name, {}), self._rows_of(name))
            if recent := self._reader.history.states.get(name):
                self._states[name] = continued_by(self._states.get(name, ()), recent)
                self._reader.history.forget(name, kept=1)
            self._rows[name] = self._rows_of(name)

    def add_earlier(self, name: str, states: Sequence[ServiceState]) -> None:
        """Keep ``states`` for the time before the history of the gateway."""
        self._states[name] = continued_by(states, self._states.get(name, ()))

    def keep_states(self, from_s: Callable[[str], float]) -> dict[str, list[ServiceState]]:
        """Return the states of each service from an instant of its own, and forget earlier ones."""
        for name, own in self._states.items():
            begun = bisect_right(own, from_s(name), key=lambda state: state.at_s)
            del own[: max(begun - 1, 0)]
        return self._states

    def _rows_of(self, name: str) -> dict[str, Any]:
        states = self._reader.history.states.get(name) or [ServiceState(is_launching=True)]
        ends_s = [*(round(each.at_s, 3) for each in states[1:]), None]
        return {
            f"{each.at_s:.3f} {name}": {**self._row(name, each), "ended": end_s}
            for each, end_s in zip(states, ends_s, strict=True)
        }

    def _row(self, name: str, state: ServiceState) -> dict[str, Any]:
        # A VM is named with the host on which it fell silent.
        known = self._rows.get(name, {}).get(f"{state.at_s:.3f} {name}", {})
        hosts = ChainMap(dict(known.get("silent", ())), self._reader.hosts)
        return {
            "began": round(state.at_s, 3),
            "name": name,
            "state": state.state.value,
            "since": round(state.since_s, 3),
            "share": round(state.share, 6),
            "reason": state.reason,
            "silent": [[vm, hosts.get(vm, "")] for vm in state.silent],
            "cut_off": list(state.cut_off),
            "leaders": [[str(group), vm] for group, vm in state.leading(self._services[name])],
            "lost": round(state.lost_s, 3),
            "unmeasured": round(state.unmeasured_s, 3),
            "rates": [round(rate, 6) for rate in state.rates],
        }


class EarlierServiceStates:
    """Reads the VRM's changes of services once, since a resumed gateway has no history.

    The fact ``earlier_downtimes`` has the steps of the outages that were recent then, if any were.
    """

    def __init__(self, vrm: Channel, services: Services) -> None:
        self._stub = ServicesStub(vrm)
        self._services = services
        self._has_read = False

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if self._has_read:
            return
        reply = await self._stub.ListServiceChanges(ListServicesRequest(), timeout=PATIENCE_S)
        self._has_read = True
        downtimes = {}
        for name, earlier in changes_from_message(reply).changes.items():
            self._services.add_earlier(name, earlier)
            if steps := _recent_steps(earlier, states.now_s):
                downtimes[name] = steps
        if downtimes:
            patch.facts["earlier_downtimes"] = downtimes


def _recent_steps(states: Sequence[ServiceState], now_s: float) -> list[list[float]]:
    """Return beginning, end and share of each step. An open outage is cut off at ``now_s``."""
    outages = Outage.of(states, 0.0, now_s).split()
    recent = (outage for outage in outages if outage.steps[-1].to_s > now_s - RECENT_S)
    steps = (step for outage in recent for step in outage.steps)
    return [[round(step.from_s, 3), round(step.to_s, 3), round(step.share, 6)] for step in steps]
