"""Present state of a datacenter as the beginning of a survey."""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.fault_forecast.launchable import launchable
from cluster.tools.fault_forecast.members import with_members
from cluster.tools.fault_forecast.pools import with_states, without_starts
from cluster.tools.fault_forecast.present import NAMED, Present, stops_hosts
from fusion.base.names import format_names
from fusion.errors import Refused
from fusion.health.host_vms import awaiting_hosts
from fusion.settings.services import ServiceSpec
from fusion.spec import Datacenter
from fusion.storage.load_boots import launch_boots_s

#: Time after all boots within which the first failure of a survey begins.
_SETTLED_S = 15.0


def survey_start(now: Present) -> tuple[Datacenter, tuple[str, ...]]:
    """Return the datacenter that a survey launches, and sentences on how it differs from the
    present state.

    Failed hosts stay off, and restarts have ended. Services have the VMs that run. Raises
    ``Refused`` if a cluster has no quorum.
    """
    check_quorum(now, "surveyed")
    datacenter, notes = launchable(now.settled)
    datacenter = without_starts(datacenter, awaiting_hosts(datacenter))
    resting = [vm.spec.name for vm in datacenter.vms if not vm.lasting]
    members = {vm for service in datacenter.services for vm in service.vms}
    if absent := [vm for vm in resting if vm in members]:
        notes.append(f"services are surveyed without {format_names(absent, NAMED)} (not running)")
    running = dict.fromkeys(vm.spec.name for vm in datacenter.vms if vm.lasting)
    services = with_members(datacenter.services, running)
    while down := [service for service in services if _lacks_members(service, services)]:
        names = format_names([service.name for service in down], NAMED)
        notes.append(f"not surveyed because nothing they need is running: {names}")
        services = tuple(service for service in services if service not in down)
    for each in now.faults:
        if not stops_hosts(each.fault):
            targets = format_names(each.fault.targets, NAMED)
            notes.append(
                f"{each.fault.kind} on {targets} is still active, but is treated as healed"
            )
    clients = tuple(client for client in datacenter.clients if set(client.vms) & set(running))
    start = replace(datacenter, services=services, clients=clients)
    return _with_later_rebuilds(start), (*now.settled_notes, *notes)


def _with_later_rebuilds(datacenter: Datacenter) -> Datacenter:
    """Let rebuilds wait for the launch, or a pool could be healthy before the first failure."""
    states = {}
    for name, pool in datacenter.pools.items():
        wait_s = launch_boots_s(datacenter) + _SETTLED_S if pool.state.absences else 0.0
        later = (
            replace(it, rebuild_from_s=it.rebuild_from_s + wait_s) for it in pool.state.absences
        )
        states[name] = replace(pool.state, absences=tuple(later))
    return with_states(datacenter, states)


def check_quorum(now: Present, verb: str) -> None:
    """Raise ``Refused`` if the settled state could not be launched for lack of votes."""
    if now.without_quorum:
        raise Refused(
            f"cluster {now.without_quorum[0]} has no quorum, so its state cannot be {verb}; bring "
            "back the hosts that 'fusion host list' shows as missing"
        )


def _lacks_members(service: ServiceSpec, services: tuple[ServiceSpec, ...]) -> bool:
    known = {each.name for each in services}
    return any(
        group.service not in known if group.service else not group.vms for group in service.needs
    )
