"""Notes on the VMs and services that a simulation has in other states than the datacenter."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator

from cluster.tools.fault_forecast.attempt import Effects
from cluster.tools.fault_forecast.present import Present
from fusion.base.names import format_names
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.settings.services import vms_of, with_needed

#: Waits in which no start is pending: the VM is off on purpose, or its guest is still working.
_WITHOUT_START = (WaitCause.ORDER, WaitCause.NO_NETWORK, WaitCause.ISOLATED)

#: Limit of the VMs that one note names.
_NAMED = 20


def differences(now: Present, effects: Effects, stopped: Collection[str]) -> Iterator[str]:
    """Compare the present with the state just before the simulated fault.

    The VMs that are ``stopped`` have no waits in the simulation, since nothing starts them there.
    """
    groups: dict[tuple[str, str], list[str]] = {}
    for vm, real_s, simulated_s in _differing_returns(now, effects, stopped):
        groups.setdefault((_state(real_s), _state(simulated_s)), []).append(vm)
    if services := list(_differing_services(now, effects)):
        groups["down", "up"] = [f"service {name}" for name in services]
    for (real, simulated), names in groups.items():
        yield (
            f"the simulation differs for {format_names(names, _NAMED)}: {real} now, but "
            f"{simulated} in the simulation, so results that depend on this may be wrong"
        )


def _differing_returns(
    now: Present, effects: Effects, stopped: Collection[str]
) -> Iterator[tuple[str, float, float]]:
    """Yield each VM that differs in all readings, with its real and its simulated return."""
    slack_s = 2 * now.before.renewal_s + 3 * now.before.heartbeat_interval_s
    real = _returns_s(now.waits)
    readings = [_returns_s(waits) for waits in effects.wait_readings]
    only_simulated = (vm for reading in readings for vm in reading if vm in now.running_vms)
    for vm in dict.fromkeys((*real, *only_simulated)) if readings else ():
        real_s = real.get(vm, 0.0)
        simulated_s = [it.get(vm, math.inf if vm in stopped else 0.0) for it in readings]
        if not any(math.isclose(real_s, at_s, abs_tol=slack_s) for at_s in simulated_s):
            yield vm, real_s, simulated_s[len(readings) // 2]


def _differing_services(now: Present, effects: Effects) -> Iterator[str]:
    """Yield the services that are down only in the datacenter, and wait for no start of a VM."""
    down_in_both = {service.service for service in effects.services if service.already}
    returning = _returns_s(now.waits).keys()
    for name in (name for name in now.down_services if name not in down_in_both):
        if returning.isdisjoint(vms_of(with_needed(name, now.before.services))):
            yield name


def _returns_s(waits: Iterable[Wait]) -> dict[str, float]:
    by_vm: dict[str, list[Wait]] = {}
    for wait in waits:
        if wait.vm and wait.cause not in _WITHOUT_START:
            by_vm.setdefault(wait.vm, []).append(wait)
    return {vm: max(expected_return_s(own), 0.0) for vm, own in by_vm.items()}


def _state(returns_s: float) -> str:
    if returns_s == math.inf:
        return "down indefinitely"
    return f"back in about {format_span(returns_s)}" if returns_s else "running"
