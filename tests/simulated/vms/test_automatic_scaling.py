"""Automatic scaling in a datacenter: vCPUs follow the load within a stated time."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter, Refused
from cluster.roles.vrm.vms.configuration import VmConfiguration

BUSY_S, REST_S = 100.0, 400.0

FILE = f"""
datacenter: lab
hosts: [{{name: "cna-{{}}", count: 2, cores: 8, mhz: 2000, memory: 16GiB}}]
vms:
  - name: capped
    vcpus: 2
    mhz: 2000
    memory: 2GiB
    auto_scale: 2..4
    cpu: {{limit: 3GHz}}
    workload: {{kind: constant, percent: 100}}
  - name: web
    vcpus: 2
    mhz: 2000
    memory: 2GiB
    auto_scale: 2..4
    workload:
      kind: step
      levels:
        - {{at: 0s, percent: 10}}
        - {{at: {BUSY_S:g}s, percent: 100}}
        - {{at: {REST_S:g}s, percent: 10}}
"""


def lab(tmp_path: Path, guest: str = "linux") -> Datacenter:
    file = tmp_path / "lab.yaml"
    file.write_text(FILE.replace("name: web", f"name: web\n    guest: {guest}"))
    return Datacenter.simulate(file, seed=1)


def test_a_busy_vm_gains_a_vcpu_in_a_minute_and_releases_it_in_ten(tmp_path: Path) -> None:
    with lab(tmp_path) as dc:
        web = dc.vms["web"]
        dc.run(BUSY_S - dc.now)
        assert web.vcpus == 2
        dc.wait_until(lambda: web.vcpus == 3)
        assert dc.now <= BUSY_S + 60
        dc.run(REST_S - dc.now)
        assert web.vcpus == 4
        assert dc.vms["capped"].vcpus == 2  # at its limit, it could not use more
        dc.run(200.0)
        dc.wait_until(lambda: web.vcpus == 2, every=0.5)
        assert dc.now <= REST_S + 600


@pytest.mark.parametrize("guest", ["linux", "windows"])
def test_a_vm_that_cannot_grow_is_an_alarm_while_it_needs_to(
    guest: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The VRM is restarted meanwhile. Windows would give no vCPU back."""

    def refuse(*_: object) -> None:
        raise Refused("there is no room")

    monkeypatch.setattr(VmConfiguration, "scale", refuse)
    with lab(tmp_path, guest) as dc:

        def alarms() -> set[str]:
            return {alarm.name for alarm in dc.alarms}

        dc.wait_until(lambda: alarms() == {"vm.scaling"}, timeout=300, every=0.5)
        dc.fault("vrm_crash").heal()
        dc.run(REST_S - 1.0 - dc.now)
        assert alarms() == {"vm.scaling"}
        dc.wait_until(lambda: not alarms(), timeout=300, every=0.5)
