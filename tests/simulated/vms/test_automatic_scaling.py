"""Automatic scaling in a datacenter: vCPUs follow the load within a stated time."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.roles.vrm.vms.configuration import VmConfiguration
from fusion.errors import Refused
from fusion.spec import Datacenter
from tests.support.raised_alarms import raised_alarms
from tests.support.site import site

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
    return load(file)


def test_a_busy_vm_gains_a_vcpu_in_a_minute_and_releases_it_in_ten(tmp_path: Path) -> None:
    with site(lab(tmp_path)) as there:

        def vcpus() -> int:
            return there.vms()["web"].spec.vcpus

        def wait_until(at_s: float) -> None:
            there.wait(at_s - there.world.loop.now_s)

        wait_until(BUSY_S)
        assert vcpus() == 2
        there.until(lambda: vcpus() == 3, "a third vCPU")
        assert there.world.loop.now_s <= BUSY_S + 60
        wait_until(REST_S)
        assert vcpus() == 4
        assert there.vms()["capped"].spec.vcpus == 2  # at its limit, it could not use more
        there.wait(200.0)
        there.until(lambda: vcpus() == 2, "the release")
        assert there.world.loop.now_s <= REST_S + 600
        assert there.finish() == []


@pytest.mark.parametrize("guest", ["linux", "windows"])
def test_a_vm_that_cannot_grow_is_an_alarm_while_it_needs_to(
    guest: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The VRM is restarted meanwhile. Windows would give no vCPU back."""

    def refuse(*_: object) -> None:
        raise Refused("there is no room")

    monkeypatch.setattr(VmConfiguration, "scale", refuse)
    with raised_alarms() as alarms, site(lab(tmp_path, guest)) as there:
        there.until(lambda: alarms.active == {"vm.scaling"}, "the alarm")
        there.world.kill_vrm()
        there.world.run(there.world.start_vrm())
        there.wait(REST_S - 1.0 - there.world.loop.now_s)
        assert alarms.active == {"vm.scaling"}
        there.until(lambda: not alarms.active, "the end of the alarm")
