"""Faults of VMs follow them through migrations, failovers, boots, and hangs of hosts."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.base.seeds import generator
from fusion.chaos.experiment.evidence import Judgement, Run
from fusion.chaos.experiment.verdict import judge
from fusion.vms.states import VmState
from tests.support.experiments.fault_following import BOOT_S, following

NOTHING = Run((), {})
LOAD = 0.3
BOOTING_MHZ = 1000.0
WORKING = (VmState.RUNNING, VmState.MIGRATING)

#: Events for v-1 from 10 s on, in addition to the fault under test.
TROUBLES: dict[str, tuple[Sequence[str], Sequence[str]]] = {
    "migration": ((), ["{at: 10s, migrate: v-1}"]),
    "migration that fails": (
        ["{kind: partition, at: 15s, lasts: 20s, targets: {host_of: v-1}, planes: migration}"],
        ["{at: 10s, migrate: v-1}"],
    ),
    "migration whose source dies": (
        ["{kind: host_crash, at: 14s, lasts: 20s, targets: {host_of: v-1}}"],
        ["{at: 10s, migrate: v-1}"],
    ),
    "failover": (["{kind: host_crash, at: 10s, lasts: 20s, targets: {host_of: v-1}}"], ()),
    "hang": (["{kind: host_hang, at: 10s, lasts: 8s, targets: {host_of: v-1}}"], ()),
    "cut off": (["{kind: partition, at: 10s, lasts: 15s, targets: {host_of: v-1}}"], ()),
    "crash": (["{name: other, kind: guest_crash, at: 10s, targets: v-1}"], ()),
}


@pytest.mark.parametrize("trouble", TROUBLES)
@pytest.mark.seeds(0)
def test_who_crashes_is_missed_for_as_long_as_it_boots(
    trouble: str, seed: int, tmp_path: Path
) -> None:
    faults, orders = TROUBLES[trouble]
    at_s = round(float(generator(seed, trouble).uniform(8.0, 26.0)), 3)
    crash = f"{{name: crash, kind: guest_crash, at: {at_s}s, targets: v-1}}"
    loaded = following(tmp_path, [*faults, crash], orders).with_seed(seed)
    run = run_in_new_world(loaded, faulted=True).run
    verdict = judge(loaded.experiment, NOTHING, run)
    struck = next(fault for fault in run.faults if fault.name == "crash")
    (client,) = (client for client in run.clients if client.vm == "v-1")
    later = [to_s - from_s for from_s, to_s in client.gaps if to_s > at_s]
    assert max(later, default=0.0) >= BOOT_S or verdict.judgement is Judgement.INCONCLUSIVE
    assert struck.observed, (at_s, struck)
    assert not run.violations


@pytest.mark.parametrize("trouble", TROUBLES)
@pytest.mark.seeds(0)
def test_a_burst_lasts_its_time_wherever_its_vm_runs(
    trouble: str, seed: int, tmp_path: Path
) -> None:
    faults, orders = TROUBLES[trouble]
    rng = generator(seed, "burst", trouble)
    at_s, lasts_s = round(float(rng.uniform(6.0, 20.0)), 3), round(float(rng.uniform(5.0, 30.0)), 3)
    burst = (
        f"{{name: burst, kind: load_burst, at: {at_s}s, lasts: {lasts_s}s, targets: v-1, "
        f"percent: {100 * LOAD}}}"
    )
    loaded = following(tmp_path, [*faults, burst], orders).with_seed(seed)
    seen: list[tuple[float, float]] = []  # time, and additional demand during the fault

    with settled_datacenter(loaded) as ready:
        world = ready._world

        async def look() -> None:
            while True:
                for agent in world.supply.agents.values():
                    view = agent.view
                    process = world.supply.process(view.hosts.names[0])
                    if process is None or "v-1" not in view.vms.names or process.party.frozen:
                        continue
                    row = view.vms.names.index("v-1")
                    demand_mhz = float(view.vms.cpu_demand_mhz[row])
                    if view.vms.state_of(row) in WORKING and 0 < demand_mhz < BOOTING_MHZ:
                        seen.append((world.clock.now(), demand_mhz / BOOTING_MHZ - 0.5))
                await world.clock.sleep(0.25)

        world.spawn(look())
        run = ready.run(loaded.experiment, faulted=True).run
    struck = next(fault for fault in run.faults if fault.name == "burst")
    began_s, ended_s = run.began_s + struck.began_s, run.began_s + struck.ended_s
    assert struck.ended_s - struck.began_s == pytest.approx(lasts_s, abs=0.5)
    for now_s, wanted in seen:
        assert wanted == pytest.approx(LOAD if began_s < now_s <= ended_s else 0.0), now_s
