"""A fault that misses a target is refused, or named, or its experiment is inconclusive."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter, Refused
from cluster.files.datacenter import loader
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL, Judgement, Verdict
from fusion.chaos.faults.given import parameters
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.reach import RunningVm
from fusion.chaos.faults.schedule import Fault
from fusion.programs.disk_faults import can_freeze, impaired_paths
from fusion.programs.unaffected import affects_model, why_unaffected
from fusion.settings.programs import RunningProgram
from tests.support.experiments.one_fault import datacenter_for

SMALL = datacenter_for(FaultKind.HOST_CRASH)
PACKED = {"hosts_per_process": 2}
PAIRED = {"vrm": {"standby": True}}


def fault(kind: str, targets: object, at: int = 1, **keys: object) -> dict[str, object]:
    return {"kind": kind, "targets": targets, "at": at, "lasts": 3, **keys}


def verdict_of(folder: Path, datacenter: dict[str, Any], **keys: object) -> Verdict:
    experiment = {"question": "Well?", "datacenter": "dc.yaml", "settle": 1, "duration": 12}
    experiment |= {"expectations": ["violations == 0"], **keys}
    (folder / "dc.yaml").write_text(json.dumps(SMALL | datacenter), "utf-8")
    (folder / "e.yaml").write_text(json.dumps(experiment), "utf-8")
    return carry_out(load(str(folder / "e.yaml")), control=NO_CONTROL).verdict


@pytest.mark.parametrize(
    ("datacenter", "faults", "reason"),
    [
        (PACKED, [fault("partition", "cna-1", peers="cna-2")], "in the same process"),
        (PACKED, [fault("partition", "cna-1", peers="vrm")], ""),
        *(
            (
                {"networks": {}},
                [fault("partition", host, 0, peers="vrm", lasts=6), fault("closed_port", "web-1")],
                reason,
            )
            for host, reason in (("cna-1", "hasn't received"), ("cna-2", ""))
        ),
        (PAIRED, [fault("vrm_node_loss", "vrm-*")], "vrm-2 keeps its disk"),
        (PAIRED, [fault("vrm_node_loss", "vrm-2")], ""),
        *(
            ({}, [fault("host_hang", {"host_of": "web-1"}), fault("host_crash", hosts, 2)], reason)
            for hosts, reason in (("cna-*", "another fault"), ({"role": "host", "count": 1}, ""))
        ),
    ],
)
def test_an_experiment_passes_only_if_each_target_was_struck(
    datacenter: dict[str, Any], faults: list[object], reason: str, tmp_path: Path
) -> None:
    verdict = verdict_of(tmp_path, datacenter, faults=faults)

    assert verdict.judgement is (Judgement.INCONCLUSIVE if reason else Judgement.PASS), verdict.why
    assert reason in verdict.why


@pytest.mark.parametrize(
    ("second", "judgement"), [("load_burst", Judgement.INCONCLUSIVE), ("slow_host", Judgement.PASS)]
)
def test_a_random_fault_has_to_strike_unless_another_excludes_it(
    second: str, judgement: Judgement, tmp_path: Path
) -> None:
    plan = {"host_crash": {"after": "4s", "lasts": "4s"}, "heal": "20s"}
    plan[second] = {"after": "6s", "lasts": "1s", "percent": 50}
    verdict = verdict_of(tmp_path, {"faults": plan}, random_faults=True, duration=30)

    assert verdict.judgement is judgement, verdict.why


def test_a_fault_of_several_guests_is_refused_if_one_is_paused() -> None:
    with Datacenter.simulate(SMALL) as dc:
        dc.vms["web-2"].pause()
        with pytest.raises(Refused, match="web-2 has no working guest"):
            dc.fault("guest_crash", "web-*")
        dc.run(2)

        assert dc.vms["web-1"].state == "running"


def test_the_library_warns_of_a_target_that_a_fault_misses() -> None:
    with Datacenter.simulate(SMALL | PACKED) as dc, pytest.warns(RuntimeWarning, match="no link"):
        dc.fault("partition", "cna-1", peers="cna-2")


@pytest.mark.parametrize(
    ("kind", "target", "options", "impairs"),
    [
        ("array_crash", "san-1", {}, True),
        ("array_hang", "san-2", {}, False),
        ("array_node_hang", "san-1-a", {}, True),
        ("full_datastore", "gold", {}, True),
        ("full_datastore", "gold", {"percent": 99}, False),
        ("partition", "cna-1", {"peers": ("san-1",)}, True),
        ("partition", "san-1", {"peers": ("cna-1",)}, True),
        ("partition", "cna-2", {"peers": ("san-1",)}, False),
        ("partition", "vrm", {"peers": ("san-1",)}, False),
        ("partition", "cna-1", {"peers": ("san-1", "vrm"), "planes": ("management",)}, False),
        ("slow_link", "san-1-a", {"peers": ("san-1-b",), "latency": "1s"}, True),
        ("uplink_down", "cna-1.eth0", {}, False),
        ("uplink_down", "cna-1.eth1", {}, True),
        ("host_crash", "cna-1", {}, False),
    ],
)
def test_faults_that_impair_the_storage_of_a_program(
    kind: str, target: str, options: dict[str, Any], impairs: bool
) -> None:
    source = datacenter_for(FaultKind.ARRAY_NODE_HANG) | {"networks": {}}
    source["hosts"][0]["nics"] = [
        {"name": name, "link": "10Gbit/s", "planes": planes}
        for name, planes in (("eth0", ["migration"]), ("eth1", ["storage"]))
    ]
    datacenter = loader.load(loader.NO_FILE, replaced=source)
    vm = RunningVm("app", "cna-1", frozenset({"san-1", "gold"}))
    wanted = Fault(FaultKind(kind), 0, 0, (target,), parameters(FaultKind(kind), options, str))

    assert affects_model(wanted, impaired_paths(wanted, datacenter), vm) == impairs


def test_only_a_stall_of_a_whole_lease_is_sure_to_freeze_programs() -> None:
    datacenter = loader.load(loader.NO_FILE, replaced=SMALL)
    crash = Fault(FaultKind.ARRAY_CRASH, 0, datacenter.lease_s, ("san-1",))

    assert can_freeze(crash, datacenter)
    assert not can_freeze(replace(crash, lasts_s=datacenter.lease_s - 0.1), datacenter)


@pytest.mark.parametrize(
    ("kind", "target", "is_spared"),
    [
        ("slow_host", "cna-1", True),
        ("clock_offset", "cna-2", False),
        ("load_burst", "app", True),
        ("load_burst", "web-1", False),
    ],
)
def test_faults_of_the_model_alone_spare_the_programs_that_they_target(kind, target, is_spared):
    wanted = Fault(FaultKind(kind), 0, 0, (target,))

    assert affects_model(wanted, [], RunningVm("app", "cna-1")) == is_spared


def test_a_fault_of_storage_needs_both_the_setting_and_the_kernel_to_reach_a_program():
    usual = RunningProgram("app", 1, intercept_syncs=True, kernel_holds_syncs=True)
    crash = FaultKind.ARRAY_CRASH

    assert why_unaffected(crash, usual) == ""
    assert "intercept_syncs: false" in why_unaffected(crash, replace(usual, intercept_syncs=False))
    assert "this kernel" in why_unaffected(crash, replace(usual, kernel_holds_syncs=False))
    assert "doesn't use any datastore space" in why_unaffected(FaultKind.FULL_DATASTORE, usual)
