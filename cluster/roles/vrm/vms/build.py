"""Construction of the life cycle of VMs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.array_probes import ArrayProbes
from cluster.roles.vrm.availability.given_up_starts import GivenUpStarts
from cluster.roles.vrm.availability.kept_vms import KeptVms
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.placement.local_places import LocalPlaces
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.vms.autostart import Autostart
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.roles.vrm.vms.repeated_starts import RepeatedStarts
from cluster.roles.vrm.vms.starter import VmStarter
from cluster.roles.vrm.vms.volumes import VmVolumes


@dataclass(frozen=True, slots=True)
class VmParts:
    """Parts that create, start, reconfigure and delete VMs."""

    starter: VmStarter
    volumes: VmVolumes
    configuration: VmConfiguration
    lifecycle: VmLifecycle
    repeated_starts: RepeatedStarts


def build(
    core: Core,
    agents: Agents,
    placer: Placer,
    restarts: RestartQueue,
    resync: HostResync,
    *,
    kept: KeptVms,
    probes: ArrayProbes,
    given_up: GivenUpStarts,
    retry_s: float,
    check_cards: CheckCards,
    cards_changed: Callable[[Vm], object],
) -> VmParts:
    """Return the parts. Starts wait for ``resync``, and stopped VMs leave ``restarts``.

    Requests to an array that does not answer are repeated after ``retry_s``. ``check_cards`` raises
    ``InvalidInput`` if network cards cannot be connected, and ``cards_changed`` connects those of a
    VM that runs.
    """
    admission = AdmissionControl(core.inventory, resync)
    starter = VmStarter(
        core, placer=placer, admission=admission, agents=agents.client, resync=resync
    )
    places = LocalPlaces(core, agents.arrays.catalog, placer)
    volumes = VmVolumes(core, arrays=agents.arrays, places=places, retry_s=retry_s)
    configuration = VmConfiguration(
        core,
        agents=agents.client,
        admission=admission,
        check_cards=check_cards,
        cards_changed=cards_changed,
    )
    lifecycle = VmLifecycle(
        core,
        starter=starter,
        agents=agents.client,
        volumes=volumes,
        admission=admission,
        resync=resync,
        restarts=restarts,
        kept=kept,
        check_cards=check_cards,
    )
    repeated_starts = RepeatedStarts(
        core, lifecycle=lifecycle, delays=restarts.delays, probes=probes, given_up=given_up
    )
    core.autostarts = repeated_starts
    core.published.show(lifecycle, Autostart(core, resync, repeated_starts))
    core.published.gauge(
        "fusion_vrm_vms_to_restart",
        "VMs with pending settings that apply at the next restart",
        lambda: configuration.waiting,
    )
    return VmParts(starter, volumes, configuration, lifecycle, repeated_starts)
