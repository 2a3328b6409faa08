"""The clusters of a large estate that a forecast has to simulate."""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.fault_forecast.attempt import Attempt
from cluster.tools.fault_forecast.present import Present
from fusion.cells.experiments import part_for
from fusion.cells.size import is_large
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.faults.kinds import PartyRole
from fusion.settings.services import vms_of
from fusion.storage.pool_spec import Condition
from fusion.storage.replication import Pool


def needed_part(now: Present, attempt: Attempt) -> EstatePart:
    """Return the cells that the faults reach, and those in which something is down already."""
    datacenter = attempt.datacenter
    if not is_large(datacenter):
        return WHOLE
    asked = {*vms_of(datacenter.services), *(vm for it in datacenter.clients for vm in it.vms)}
    down = asked.intersection(vm.spec.name for vm in datacenter.vms if vm.paused or not vm.start)
    down.update(
        vms_of([it for it in datacenter.services if it.name in now.down_services]),
        (wait.vm for wait in now.waits),
        (guest.vm for guest in now.held_guests),
        (change.name for change in now.vm_changes),
    )
    pools = {name: Pool(spec) for name, spec in datacenter.pools.items()}
    harmed = [
        name for name, it in pools.items() if it.missing or it.condition is not Condition.HEALTHY
    ]
    vms = [vm.spec.name for vm in datacenter.vms if vm.spec.name in down]
    watched = {PartyRole.VM: vms, PartyRole.DATASTORE: harmed}
    # A simulation ends once it is stable, so only a healing can keep it waiting.
    experiment = replace(attempt.experiment(0.0), duration_s=attempt.fault.lasts_s)
    return part_for(experiment, datacenter, watched)
