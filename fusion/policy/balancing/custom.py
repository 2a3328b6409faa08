"""Custom policies of the planner, whose errors become reasons instead of crashes."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats, Ints, filled
from fusion.policy.balancing.policies import HostLoads, PolicyFailed, VmLoads, read_only
from fusion.policy.placement import (
    NORMAL,
    Decision,
    HostsSnapshot,
    PlaceFunction,
    PlacementRequest,
)
from fusion.policy.supervised import FAILURES, in_one_line

#: Method of each setting that names a policy, with its parameters.
METHODS: Mapping[str, str] = {
    "overload": "limits(hosts)",
    "selection": "ranks(vms, hosts)",
    "destination": "costs(vms, hosts, rows)",
}


@dataclass(frozen=True, slots=True)
class CustomPolicy:
    """Policy of a user: an object with those of ``METHODS`` that are needed, or a function.

    A placement policy can choose destinations too; it is asked for one VM at a time. ``explained``
    turns an exception into text. Exceptions and invalid answers raise ``PolicyFailed``.
    """

    title: str
    policy: object
    explained: Callable[[BaseException], str]

    def mistake(self, setting: str) -> str:
        """Return the reason why this cannot be the policy of ``setting``; empty if it can."""
        method = METHODS[setting]
        if callable(self.policy) or callable(getattr(self.policy, method.partition("(")[0], None)):
            return ""
        if setting == "destination" and callable(getattr(self.policy, "place", None)):
            return ""
        name = self.title.rpartition(":")[2]
        return f"policy {self.title}: {name} has no {method} method; add one, or specify a function"

    def limits(self, hosts: HostLoads) -> Floats:
        return self._answer("limits", (len(hosts.names),), hosts)

    def ranks(self, vms: VmLoads, hosts: HostLoads) -> Floats:
        return self._answer("ranks", (len(vms.names),), vms, hosts)

    def costs(self, vms: VmLoads, hosts: HostLoads, rows: Ints) -> Floats:
        place = _method(self.policy, "place") or self.policy
        if _method(self.policy, "costs") is None and callable(place) and _parameters(place) == 2:
            return self._placed(place, vms, hosts, rows)
        return self._answer("costs", (len(vms.names), len(rows)), vms, hosts, rows)

    def _answer(self, method: str, shape: tuple[int, ...], *columns: object) -> Floats:
        """Return the answer of ``method``, or of the function, to ``columns``."""
        function = getattr(self.policy, method, self.policy)
        try:
            answer = np.array(function(*map(read_only, columns)), dtype=np.float64)  # type: ignore[operator]
        except FAILURES as error:
            raise PolicyFailed(f"policy {self.title} failed: {self.explained(error)}") from error
        if answer.shape != shape:
            raise PolicyFailed(
                f"policy {self.title} returned an array of shape {answer.shape}; expected {shape}"
            )
        if np.isnan(answer).any():
            raise PolicyFailed(f"policy {self.title} returned non-numeric values")
        return answer

    def _placed(self, place: PlaceFunction, vms: VmLoads, hosts: HostLoads, rows: Ints) -> Floats:
        """Return 0 for the host that a placement policy chooses for each VM, and else infinity."""
        costs = np.full((len(vms.names), len(rows)), np.inf)
        snapshot = _snapshot(hosts, rows)
        column_of = {hosts.names[row]: column for column, row in enumerate(rows.tolist())}
        for number, request in enumerate(_requests(vms, hosts.cluster)):
            try:
                decision: object = place(request, snapshot)
            except FAILURES as error:
                reason = self.explained(error)
                raise PolicyFailed(f"policy {self.title} failed: {reason}") from error
            if not isinstance(decision, Decision):
                answer = in_one_line(decision, repr, 60)
                raise PolicyFailed(f"policy {self.title} returned {answer}; expected a Decision")
            if decision.host is None:
                continue
            if not isinstance(decision.host, str) or decision.host not in column_of:
                raise PolicyFailed(
                    f"policy {self.title} chose host {in_one_line(decision.host, most=60)}, "
                    f"which cannot take VM {request.vm} now"
                )
            costs[number, column_of[decision.host]] = 0.0
        return costs


def _method(policy: object, name: str) -> Callable[..., object] | None:
    return getattr(policy, name, None)


def _parameters(function: Callable[..., object]) -> int:
    """Return the number of positional parameters of ``function``."""
    kinds = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    return sum(each.kind in kinds for each in inspect.signature(function).parameters.values())


def _snapshot(hosts: HostLoads, rows: Ints) -> HostsSnapshot:
    """Return ``hosts`` for placement policies, of which only ``rows`` take VMs."""
    count = len(hosts.names)
    kept_back = np.ones(count, dtype=np.bool_)
    kept_back[rows] = False
    snapshot = HostsSnapshot(
        names=hosts.names,
        clusters=(hosts.cluster,),
        cluster=filled(count, 0),
        state=np.full(count, NORMAL, dtype=np.int8),
        cores=hosts.cores,
        memory_bytes=hosts.memory_bytes,
        memory_committed_bytes=hosts.committed_bytes.astype(np.int64),
        cpu_mhz=hosts.cpu_mhz,
        cpu_committed_mhz=hosts.committed_mhz,
        cpu_reserved_mhz=hosts.reserved_mhz,
        cpu_demand_mhz=hosts.demand_mhz,
        kept_back=kept_back,
        cpu_expected_mhz=hosts.demand_mhz + hosts.deviation_mhz,
    )
    return read_only(snapshot)


def _requests(vms: VmLoads, cluster: str) -> list[PlacementRequest]:
    return [
        PlacementRequest(
            vm=name,
            cluster=cluster,
            vcpus=int(vms.vcpus[row]),
            memory_bytes=int(vms.memory_bytes[row]),
            cpu_mhz=float(vms.most_mhz[row]),
            reservation_mhz=float(vms.reservation_mhz[row]),
            expected_mhz=float(vms.demand_mhz[row] + vms.deviation_mhz[row]),
        )
        for row, name in enumerate(vms.names)
    ]
