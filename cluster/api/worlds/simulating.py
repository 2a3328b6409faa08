"""Beginning of a datacenter in this process."""

from __future__ import annotations

from dataclasses import replace

from cluster.api.sources import Beginning
from cluster.api.worlds.simulation import Simulation
from cluster.simulated.world.world import SimulatedWorld

_LOOK_S = 0.25
#: Emulated time after which a datacenter counts as up, even if VMs of its file have not started.
_UP_WITHIN_S = 3600.0


def simulated(beginning: Beginning) -> Simulation:
    """Return the driver of a new world once the VMs of its file run. Raises ``FusionError``."""
    datacenter = replace(beginning.described(), faults=None)
    driver = Simulation(SimulatedWorld(datacenter, datacenter.seed))
    try:
        until_s = driver.now() + _UP_WITHIN_S
        while driver.now() < until_s and not all(map(_is_up, driver.world.sites)):
            driver.run(_LOOK_S)
    except BaseException:
        driver.close()
        raise
    return driver


def _is_up(site: SimulatedWorld) -> bool:
    return site.vrm_facts is not None and not site.vrm_facts.deploying
