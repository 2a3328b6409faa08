"""Accuracy with which a real program gets the pauses of its VM."""

from __future__ import annotations

import statistics

import pytest

from cluster import Datacenter
from tests.support.witnesses import PORT, Witness, skip_without_namespaces, until, witness_vm

FILE = {
    "datacenter": "pauses",
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "vms": [witness_vm("a")],
}
TRIALS = 20


@pytest.mark.parametrize("start", [Datacenter.simulate, Datacenter.launch], ids=["one", "live"])
def test_pauses_of_migrations(start, tmp_path, monkeypatch):
    skip_without_namespaces()
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with start(FILE, run_programs=True, publish=f"0=a:{PORT}") as dc:
        a, errors_ms = Witness(dc, "a"), []
        for _ in range(TRIALS):
            dc.run("300ms")
            before = len(a.logged("pause"))
            a.vm.migrate()
            until(lambda before=before: a.logged("pause")[before:])
            dc.run("100ms")
            seen_s = max(each["lasted_s"] for each in a.logged("pause")[before:])
            errors_ms.append(1000 * abs(seen_s - [*dc.migrations][-1].progress.downtime_s))
        print(
            f"\n{dc.world}: {TRIALS} pauses differ from the model's by "
            f"{statistics.median(errors_ms):.1f} ms (median), {max(errors_ms):.1f} ms at most"
        )
