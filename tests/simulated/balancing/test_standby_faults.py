"""Power management at random, under all kinds of faults: all VMs run in the end."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

import pytest

from cluster.rpc.v1 import common_pb2
from cluster.simulated.chaos import FaultRunner
from fusion.base import seeds
from fusion.chaos.faults.drawing import draw
from fusion.errors import Refused
from fusion.settings.balancing import Automation, PowerSettings
from fusion.spec import Datacenter
from tests.support.placement.power_management import power_management
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.come_to_rest import come_to_rest
from tests.support.worlds.site import site
from tests.support.worlds.trial import BUSY_UNTIL_S, STORED_PLAN, stored_datacenter

#: Mean time between two hosts that go on standby.
GAP_S = 8.0


def managed(hosts_per_actor: int) -> Datacenter:
    """Return two clusters whose hosts take 15 s to boot, and whose VMs all start."""
    plain = stored_datacenter(hosts_per_actor)
    power = PowerSettings(Automation.MANUAL)
    return replace(
        plain,
        clusters=tuple(replace(cluster, power=power) for cluster in plain.clusters),
        hosts=tuple(replace(host, boot_s=15.0) for host in plain.hosts),
        vms=tuple(replace(vm, start=True) for vm in plain.vms),
    )


@pytest.mark.seeds(1)
@pytest.mark.parametrize("hosts_per_actor", rest_at_night([2, 1]), ids=["packed", "alone"])
def test_vms_run_whenever_hosts_are_put_on_standby(
    hosts_per_actor: int, seed: int, is_listed: bool
) -> None:
    datacenter, rng = managed(hosts_per_actor), seeds.generator(seed, "power management")
    with power_management() as power, site(datacenter, seed) as here:
        chaos = FaultRunner(here.world, draw(STORED_PLAN, datacenter, BUSY_UNTIL_S, seed))
        faults = here.world.spawn(chaos.run())
        switched = 0
        while here.world.loop.now_s < BUSY_UNTIL_S and not here.found:
            here.wait(float(rng.exponential(GAP_S)))
            host = datacenter.hosts[int(rng.integers(len(datacenter.hosts)))].name
            if here.world.vrm_process is not None and here.world.vrm_process.alive:
                with suppress(Refused):
                    switched += bool(power.put_on_standby(here, host))
        here.until(lambda: faults.done() or here.found, "the end of all faults")
        if not here.found:
            come_to_rest(here._watch, here.found, here.world.loop.now_s)
        assert here.found == []
        if is_listed:
            assert switched
        assert all(vm.state == common_pb2.VM_STATE_RUNNING for vm in here.vms().values())
