"""Requests of an experiment that need not be sent, since their answers are sure."""

from __future__ import annotations

from cluster.roles.vm_locations import VmLocation
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.simulated.steady_periods import busy_arrays
from fusion.chaos.experiment.shortcut_errors import PROMPT
from fusion.chaos.faults.kinds import FailureMode, FaultMechanism, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.spec import ClientSpec, Datacenter, Durability
from fusion.vms.guest.client_log import RequestOutcome


class PromptGuests:
    """The ``KnownOutcomes`` of a run whose targets are only drawn when its faults begin.

    Nothing is known in advance. Failing requests are sent, since their times are evidence.
    """

    rough = False
    elides_failures = False

    def __init__(self, world: SimulatedWorld) -> None:
        self._world = world

    def outcome(self, client: ClientSpec, location: VmLocation) -> RequestOutcome | None:
        return None

    def is_dead(self, array: str) -> bool:
        return False

    def is_prompt(self, client: ClientSpec, location: VmLocation) -> bool:
        if client.durability is not Durability.DISK:  # a crash has to find its entries in memory
            return False
        agent = self._world.agent(location.host)
        return agent is not None and agent.guest_service.is_prompt(
            location.vm_number, location.epoch, client.port, PROMPT * client.time_limit_s
        )


def has_prompt_storage(datacenter: Datacenter) -> bool:
    """Return whether no array delays entries by its load, and none are copied to another site."""
    return datacenter.second_site is None and not busy_arrays(datacenter)


def may_swap(world: SimulatedWorld) -> bool:
    """Return whether a host may swap, which delays the entries of all VMs on its array."""
    return any(agent.lacks_memory for agent in world.supply.living_agents())


def shows_its_victims(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``SteadyOutcomes`` sees each VM whose answers ``fault`` can delay."""
    spec = fault.kind.spec
    if spec.mechanism is FaultMechanism.LINK:
        # A cut between other parties, such as the nodes of an array, concerns every VM.
        hosts = {host.name for host in datacenter.all_hosts}
        return spec.cuts_links and hosts.issuperset(fault.targets)
    stops = spec.mode in (FailureMode.POWER_LOSS, FailureMode.CRASH, FailureMode.HANG)
    return stops and spec.targets_only(PartyRole.HOST, PartyRole.VM)
