"""Forecasts of unequal migrations that share a network: each that ends leaves more to the rest."""

from __future__ import annotations

import numpy as np
import pytest

from cluster.roles.vrm.inventory.migration_log import MOVED
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.migration import Compression, MigrationSettings
from fusion.spec import GIB, Placement
from tests.simulated.migration.test_migration_forecast import (
    GIGABIT_BPS,
    a_vm,
    around,
    chosen,
    running,
)


#: The last ones do their final rounds on a link that is nearly free, and send less in all.
@pytest.mark.parametrize(("seed", "count", "off"), [(1, 3, 0.05), (2, 5, 0.05), (3, 8, 0.2)])
def test_all_end_when_they_are_said_to(seed: int, count: int, off: float) -> None:
    rng = np.random.default_rng(seed)
    vms = []
    for k in range(count):
        memory_bytes = int(GIB * rng.uniform(0.25, 2))
        memory = PROFILES[str(rng.choice(["idle-linux", "web-server", "windows-desktop"]))].of(
            memory_bytes
        )
        vms.append(a_vm(f"v-{k}", memory, memory_bytes, float(rng.uniform(0, 60))))
    links_bps = [GIGABIT_BPS, *[10 * GIGABIT_BPS] * count]
    with running(around(vms, links_bps, Placement.PACK)) as datacentre:
        assert {vm.host for vm in datacentre.facts.vms()} == {"h-00"}
        for k, vm in enumerate(vms):
            settings = MigrationSettings(compression=Compression.NONE)
            datacentre.migrate(vm.name, f"h-{k + 1:02d}", chosen(settings))
        migrations = datacentre.migrated()
    assert [each.state for each in migrations] == [MOVED] * count
    for each in migrations:
        assert each.progress.elapsed_s == pytest.approx(each.forecast.duration_s, rel=off), each
