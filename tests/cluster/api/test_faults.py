"""Faults and cuts of power through the library."""

from __future__ import annotations

import json
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.api.errors import Closed, Unreachable
from cluster.cli.main import run
from fusion.chaos.faults.kinds import FaultKind
from fusion.errors import FusionError, NotFound, Refused
from tests.support.library_tour import HOST, VM
from tests.support.library_tour.faults import tour
from tests.support.plugins.seeded_tests import at_night

SMALL = {
    "datacenter": "small",
    "hosts": [{"name": "cna-{}", "count": 3, **HOST}],
    "vms": [{"name": "web-{}", "count": 3, **VM}],
}
#: Every kind has a target here.
WHOLE = {
    **SMALL,
    "vrm": {"standby": True},
    "second_site": {"name": "other"},
    "networks": {},
    "storage": {
        "standby": True,
        "arrays": [{"name": "san", "datastores": [{"name": "gold", "capacity": "1TiB"}]}],
    },
    "clients": [{"vms": ["web-1"]}],
}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(SMALL, seed=1) as datacenter:
        yield datacenter


def test_vms_of_a_crashed_host_run_elsewhere_and_the_host_returns(dc: Datacenter) -> None:
    vm = dc.vms["web-1"]
    old = dc.hosts[str(vm.host)]
    with dc.fault("host_crash", old) as fault:
        assert dc.faults.to_dicts() == [
            {
                "id": "fault-1",
                "kind": "host_crash",
                "targets": [old.name],
                "acting": True,
                "detail": f"{old} lost power",
                "owner_pid": None,
            }
        ]
        assert list(dc.faults) == [fault]
        dc.wait_until(lambda: vm.state == "running" and str(vm.host) != old.name)
    assert (fault.healed, fault.acting, fault.kind) == (True, False, FaultKind.HOST_CRASH)
    dc.wait_until(lambda: old.state == "normal")
    fault.heal()


def test_an_exception_heals_the_fault(dc: Datacenter) -> None:
    with pytest.raises(KeyError), dc.fault("partition", "cna-1", planes="management"):
        raise KeyError
    assert not dc.faults


def test_a_fault_ends_after_its_duration(dc: Datacenter) -> None:
    fault = dc.fault("slow_link", ["cna-1"], "cna-2", latency=timedelta(seconds=0.1), duration="9s")
    assert fault.targets == ["cna-1", "cna-2"]
    assert dc.wait_until(lambda: fault.healed) == pytest.approx(9, abs=0.11)


def test_faults_begin_and_end_while_the_vrm_is_dead(dc: Datacenter) -> None:
    vm, host = dc.vms["web-1"], dc.hosts["cna-3"]
    with dc.fault("vrm_crash") as dead:
        with pytest.raises(Unreachable):
            len(dc.vms)
        with dc.fault("load_burst", vm, percent=50) as burst:
            assert (dead.detail, burst.acting) == ("vrm is dead", True)
        with pytest.raises(Refused, match="vrm has no running process to hang"):
            dc.fault("vrm_hang")
        host.crash()
    dc.wait_until(lambda: host.state == "faulty")
    with pytest.raises(Refused, match="cna-3 is powered off and can't be rebooted"):
        dc.fault("reboot", host)


def test_all_faults_are_healed_also_in_a_process_that_hangs() -> None:
    with Datacenter.simulate({**SMALL, "hosts_per_process": 3}) as dc:
        assert dc.fault("host_crash", "cna-1").acting
        dc.fault("host_hang", "cna-2")
        dc.faults.heal()
        assert not dc.faults
        dc.wait_until(lambda: all(host.state == "normal" for host in dc.hosts))


@pytest.mark.parametrize("step", [4, *at_night(1)], ids=["every fourth", "all"])
def test_every_kind_has_an_effect_and_the_record_repeats_it(step: int, tmp_path: Path) -> None:
    target = {"host": "cna-2", "vm": "web-1", "array": "san", "datastore": "gold", "vrm": "vrm"}
    target |= {"uplink": "cna-1.eth0", "gateway": "gateway", "physical_switch": "*"}
    target |= {"vrm_node": "vrm-2", "array_node": "san-b", "site": "other"}
    local = [{"name": "ssd", "hosts": "cna-2", "capacity": "1TiB"}]
    with Datacenter.simulate(WHOLE | {"storage": WHOLE["storage"] | {"local": local}}) as dc:
        for kind in [each for each in FaultKind if each is not FaultKind.NODE_LOSS][::step]:
            spec = kind.spec
            first = (key for key in spec.keys if key.name in spec.example or key.default is None)
            options = {key.name: spec.example.get(key.name, key.example) for key in first}
            dc.wait_until(lambda: dc.vms["web-1"].state == "running")
            with dc.fault(kind, target[spec.targets[0]], **options) as fault:
                assert fault.acting if spec.has_duration else fault.healed, (kind, fault.detail)
                dc.run(1)
            dc.run(5)
        dc.hosts["cna-3"].crash()
        dc.fault("partition", "cna-1", duration=2)
        dc.run(3)
        dc.write_run(tmp_path / "run")
        assert json.loads((tmp_path / "run/manifest.json").read_text())["digest"] == dc.digest
    assert run(["replay", str(tmp_path / "run")]) == 0


def test_reading_leaves_no_trace(dc: Datacenter) -> None:
    assert not dc.faults
    fault = dc.fault("host_hang", "cna-1")
    before = dc.now, dc.digest
    assert (fault.detail, fault.healed, len(dc.faults)) == ("cna-1 is hung", False, 1)
    assert dc.faults["fault-1"] == fault
    assert (dc.now, dc.digest) == before


@pytest.mark.parametrize(
    ("given", "options", "sentence"),
    [
        (["earthquake"], {}, "kind: 'earthquake' is not a fault kind"),
        ([None], {}, "kind: None is not a fault kind"),
        (["host_crash"], {}, "targets: host_crash needs a target; specify the host"),
        (["host_crash", []], {}, "targets: host_crash needs a target"),
        (["host_crash", 1], {}, "targets: 1 is not a name"),
        (["host_crash", "cna-1", "cna-9"], {}, "host 'cna-9' not found"),
        (["host_crash", "cna-1"], {"loss": 0.5}, "host_crash doesn't accept loss; remove it"),
        (["host_crash", "cna-1"], {"duration": True}, "duration: "),
        (["host_crash", "cna-1"], {"duration": 0}, "duration: must be above 0"),
        (["reboot", "cna-1"], {"duration": 5}, "duration: reboot has no duration"),
        (["slow_link", "cna-1"], {}, "slow_link has no effect"),
        (["slow_link", "cna-1"], {"latency": float("nan")}, "latency: "),
        (["slow_host", "cna-1"], {"percent": float("nan")}, "percent: "),
        (["partition", "cna-1"], {"planes": "air"}, "planes: 'air' is not a plane"),
        (["partition", "cna-1"], {"peers": []}, "peers: specify at least one"),
        (["partition", "cna-1"], {"direction": "up"}, "direction: 'up' is not one of"),
        (["uplink_down", "cna-1.eth0"], {}, "needs a distributed switch"),
        (["node_loss", "cna-1"], {}, "node_loss kills a Ray node"),
    ],
)
def test_bad_input_starts_nothing(
    dc: Datacenter, given: list, options: dict, sentence: str
) -> None:
    with pytest.raises(FusionError) as refusal:
        dc.fault(*given, **options)
    assert sentence in str(refusal.value)
    assert not dc.faults


def test_foreign_handles_and_closed_datacenters_are_refused(dc: Datacenter) -> None:
    with Datacenter.simulate(SMALL) as other:
        with pytest.raises(FusionError, match="another datacenter"):
            dc.fault("host_crash", other.hosts["cna-1"])
        with pytest.raises(NotFound, match="active fault 'fault-1' not found"):
            other.faults["fault-1"]
        fault = other.fault("vrm_hang")
    with pytest.raises(Closed):
        fault.heal()


def test_the_tour_with_its_forecast(dc: Datacenter) -> None:
    assert all(tour(dc))


def test_a_forecast_imports_nothing_from_the_current_folder(tmp_path, monkeypatch) -> None:
    (tmp_path / "cluster.py").write_text("raise SystemExit('a module of the user')")
    monkeypatch.chdir(tmp_path)
    with Datacenter.simulate(SMALL) as dc:
        forecast = dc.forecast("host_crash", dc.vms["web-1"].host)
    assert "web-1" in [each.vm for each in forecast.vms]


def test_the_second_site_has_faults_of_its_own() -> None:
    host = {"name": "cna", "cores": 4, "mhz": 2000, "memory": "16GiB"}
    with Datacenter.simulate({"hosts": [host], "second_site": {"name": "lyon"}}) as dc:
        lyon = dc.sites["lyon"]
        fault = lyon.fault("host_hang", lyon.hosts["cna"], duration="20s")
        dc.wait_until(lambda: lyon.hosts["cna"].state != "normal", timeout="20s")
        assert (list(lyon.faults), dc.hosts["cna"].state) == ([fault], "normal")
        dc.wait_until(lambda: fault.healed, timeout="20s")
