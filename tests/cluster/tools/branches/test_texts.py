"""Changes as people type them: the same as clean ones, or one sentence with the remedy."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import balancing_pb2, common_pb2, vrm_pb2
from cluster.simulated.runs.change_records import from_records, to_records
from cluster.simulated.runs.changes import AddedFault, LeftOutFault, ReplacedPolicy, SentRequest
from cluster.tools.branches.plan import BranchPlan
from cluster.tools.branches.texts.changes import changes_of, faults_in
from cluster.tools.branches.texts.requests import OF_HOSTS, OF_VMS
from cluster.tools.branches.texts.scene import Scene
from fusion.availability.sites import SecondSite
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import Direction, LinkImpairment
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, NotFound

EARLY = Fault(FaultKind.HOST_CRASH, 20.0, 5.0, ("cna-03",))
LATE = Fault(FaultKind.HOST_CRASH, 80.0, 5.0, ("cna-03", "cna-04"))
HANG = Fault(FaultKind.VRM_HANG, 90.0, 5.0, ("vrm",))
LYON = SecondSite(replace(load("demo"), name="lyon"))
DEMO = replace(load("demo"), standby_vrm=True, second_site=LYON)
DEMO = replace(DEMO, arrays=tuple(replace(array, standby=True) for array in DEMO.arrays))
SCENE = Scene(
    at_s=55.0,
    end_s=300.0,
    datacenter=DEMO,
    vms=tuple(planned.spec.name for planned in DEMO.vms),
    faults=(EARLY, LATE, HANG),
)


def only(text: str, scene: Scene = SCENE) -> Any:
    (change,) = changes_of(text, scene)
    assert change.at_s == 55.0
    assert from_records(to_records([change])) == (change,)
    return change


def request(text: str) -> tuple[str, Any]:
    change = only(text)
    assert isinstance(change, SentRequest)
    return change.name, change.message


@pytest.mark.parametrize(
    "text",
    [
        "migrate db-01 cna-02",
        "  Migrate   DB-01  CNA-02 ",
        "migrate 'db-01' to \"cna-02\"",
        "migrate “db-01” to cna-02",
        "MOVE db-01 cna-02;",
    ],
)
def test_spelling_does_not_matter(text: str) -> None:
    assert only(text) == only("migrate db-01 cna-02")
    method, order = request(text)
    assert (method, order.vm, order.host) == ("MigrateVm", "db-01", "cna-02")


@pytest.mark.parametrize("action", [*OF_VMS, *OF_HOSTS])
def test_every_request_is_sent_with_an_identity_of_its_own(action: str) -> None:
    names = ("db-01", "db-02") if action in OF_VMS else ("cna-01", "cna-02")
    for written in (action, action.replace("_", "-").upper()):
        found = changes_of(f"{written} {' '.join(names)}; {written} {names[0]}", SCENE)
        assert all(isinstance(each, SentRequest) for each in found)
        assert [each.target for each in found] == [*names, names[0]]  # type: ignore[union-attr]
        ids = {each.message.request_id for each in found}  # type: ignore[union-attr]
        assert len(ids) == 3


def test_guests_are_asked_to_stop_unless_it_is_forced() -> None:
    assert request("stop db-01")[1].mode == common_pb2.STOP_MODE_SAFE
    assert request("stop db-01 force")[1].mode == common_pb2.STOP_MODE_FORCE


def test_vms_leave_a_host_that_is_switched_off() -> None:
    method, order = request("power-off cna-03")
    assert (method, order.action) == ("PowerHost", vrm_pb2.POWER_ACTION_OFF)
    assert order.vms == vrm_pb2.VMS_OF_HOST_MIGRATE


@pytest.mark.parametrize("text", ["stop db-* web-01", "stop db-*, web-01", "Shutdown db-*,WEB-01"])
def test_patterns_stand_for_all_their_matches(text: str) -> None:
    for scene in (SCENE, replace(SCENE, expected=True)):
        found = changes_of(text, scene)
        assert len(found) == 9


def test_commas_may_separate_targets_of_faults() -> None:
    assert only("host_crash cna-01, cna-02 for 5s") == only("host_crash cna-01 cna-02 for 5s")
    with pytest.raises(NotFound, match="','"):
        changes_of("stop ,", SCENE)


@pytest.mark.parametrize("kind", [kind for kind in FaultKind if not kind.spec.needs_switch])
def test_every_kind_of_fault_can_be_added(kind: FaultKind) -> None:
    if kind is FaultKind.NODE_LOSS:
        pytest.skip("it needs hosts that share a process")
    has_one_target = kind.spec.only_target and kind is not FaultKind.SITE_LOSS  # of two sites
    targets = "" if has_one_target else SCENE.parties.all_of(kind.spec.targets)[0]
    given = [f"{key} {value}" for key, value in kind.spec.example.items()]
    lasts = ["for 1 minute"] if kind.spec.has_duration else []
    scene = replace(SCENE, datacenter=load("hyperconverged")) if kind == "disk_loss" else SCENE
    (change,) = changes_of(" ".join(["fault", kind.upper(), targets, *given, *lasts]), scene)
    fault = change.fault
    assert (fault.kind, fault.lasts_s) == (kind, 60.0 if kind.spec.has_duration else 0.0)


def test_parameters_are_those_of_chaos_inject() -> None:
    texts = (
        "slow_link cna-03 latency 300ms loss 5% peer vrm plane management direction out for 60s",
        "slow-link cna-03 --latency=300ms --loss=5% --peer=VRM --plane management "
        "--direction OUT --for 1m",
    )
    fault = Fault(
        FaultKind.SLOW_LINK,
        55.0,
        60.0,
        ("cna-03",),
        LinkImpairment(
            peers=("vrm",),
            direction=Direction.OUT,
            planes=("management",),
            latency_s=0.3,
            loss=0.05,
        ),
    )
    for text in texts:
        assert only(text) == AddedFault(fault)


def test_a_fault_without_a_duration_lasts_to_the_end() -> None:
    assert only("host_crash cna-01").fault.ends_s == SCENE.end_s


def test_words_for_requests_and_faults_are_told_apart() -> None:
    assert isinstance(only("power_off cna-01"), SentRequest)
    assert isinstance(only("power_off cna-01 for 10s"), AddedFault)
    assert isinstance(only("fault power_off cna-01"), AddedFault)
    assert isinstance(only("reboot db-01"), SentRequest)
    assert isinstance(only("reboot cna-01"), AddedFault)


def test_settings_are_those_of_the_datacenter_file() -> None:
    method, change = request(
        "set Production drs.automation=off drs.interval = 10 minutes power-management.least-hosts=2"
    )
    assert method == "ConfigureBalancing"
    assert change == balancing_pb2.ConfigureBalancingRequest(
        cluster="production",
        balancing=common_pb2.BalancingSettings(automation="off", interval_s=600.0),
        power=common_pb2.PowerSettings(least_hosts=2),
        mask=change.mask,
    )
    assert list(change.mask.paths) == [
        "balancing.automation",
        "balancing.interval_s",
        "power.least_hosts",
    ]
    levels = request("set production drs.aggressiveness='{usual: 7, 8-18: 1}'")[1].balancing.levels
    assert (levels[7], levels[8], len(levels)) == (7, 1, 24)


def test_policies_are_built_in_or_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "best_fit.py").write_text("def best(request, hosts): ...\n")
    monkeypatch.chdir(tmp_path)
    custom = ReplacedPolicy(55.0, "production", f"{tmp_path}/best_fit.py:best")
    assert only("policy production best_fit.py:best") == custom
    assert only("set production policy=best_fit.py:best") == custom
    assert only("policy production Pack") == ReplacedPolicy(55.0, "production", "pack")


def test_faults_to_come_are_left_out() -> None:
    assert only("without host_crash cna-03") == LeftOutFault(55.0, LATE)
    assert only("without host-crash") == LeftOutFault(55.0, LATE)
    assert list(faults_in("host_crash CNA-04; vrm_hang", SCENE)) == [LATE, HANG]
    assert list(faults_in("without host_crash", SCENE)) == [EARLY, LATE]


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "a branch needs a change; for example, 'migrate db-01'"),
        (" ; ", "a branch needs a change"),
        ("migrate 'db-01", "missing closing quotation mark"),
        ("migrte db-01", "'migrte' is neither a request nor a fault; did you mean migrate?"),
        ("crash cna-01", "did you mean host_crash?"),
        ("migrate", "migrate needs a VM; for example, migrate web-01"),
        ("enter_maintenance", "needs a host; for example, enter_maintenance cna-01"),
        ("migrate db-1", "VM 'db-1' not found; did you mean db-01?"),
        (
            "migrate db-01 cna-99",
            "VM or host 'cna-99' not found; did you mean cna-08?",
        ),
        ("migrate db-01 to cna-*", "'cna-*' matches 8 hosts; specify one of them"),
        ("migrate db-01 to", "needs one host"),
        ("pause db-01 force", "pause cannot be forced; only stop and reboot can"),
        ("host_crash db-01 for 5s", "host 'db-01' not found; available: cna-01"),
        ("host_crash cna-01 for soon", "'soon' is not a duration"),
        (
            "host_crash cna-01 for 0s",
            "the duration must be greater than 0, not 0s; for example, 60s",
        ),
        ("guest_crash db-01 for 5s", "guest_crash has no duration; remove 'for 5s'"),
        ("slow_host cna-01 for 5s", "needs percent; for example, percent"),
        ("slow_host cna-01 percent 50 ram=5", "slow_host doesn't accept ram; it accepts percent"),
        ("slow_link cna-01 direction up latency 1s", "direction: must be one of both, out, in"),
        ("node_loss cna-01 for 5s", "in a simulation, a node is a process"),
        ("uplink_down eth0 for 5s", "there are none without 'networks' in the datacenter file"),
        (
            "set production",
            "needs a cluster and a setting; for example, set default drs.automation=off",
        ),
        ("set production drs", "'drs' is not a setting; for example, use drs.automation=off"),
        ("set nothing drs=off", "cluster 'nothing' not found; available: production"),
        ("set production ha=off", "'ha' cannot be changed in a running datacenter; choices: drs"),
        ("set production drs.automation=maybe", "use off, manual or automatic"),
        ("set production drs.automatio=off", "unknown key; did you mean automation?"),
        ("policy production best", "'best' is not a policy; use path.py:Name, balance or pack"),
        ("policy production nix.py:Best", "no file nix.py"),
        (
            "policy production",
            "needs a cluster and a policy; for example, policy default best_fit.py:BestFit",
        ),
        (
            "without host_crash cna-01",
            "fault 'host_crash on cna-01' not found in this run; it has",
        ),
        ("without vrm_crash", "fault 'vrm_crash' not found in this run; it has host_crash cna-03"),
        ("without", "specify a fault kind, for example host_crash"),
    ],
)
def test_mistakes_are_named_with_the_nearest_right_answer(text: str, sentence: str) -> None:
    with pytest.raises(FusionError) as mistake:
        changes_of(text, SCENE)
    assert sentence in str(mistake.value)
    assert "\n" not in str(mistake.value)


def test_a_fault_that_several_texts_match_is_left_out_once() -> None:
    texts = ("without host_crash cna-03; stop web-01; without host_crash", "without vrm_hang")
    plan = BranchPlan(SCENE, texts, without=("host_crash cna-04",), left_out=(LATE,))
    first, second = plan.branches(SCENE.datacenter, SCENE.vms, None)
    assert [str(change) for change in first.changes] == [f"without {LATE}", "StopVm web-01"]
    assert [str(change) for change in second.changes] == [f"without {LATE}", f"without {HANG}"]


def test_a_fault_that_has_begun_cannot_be_left_out() -> None:
    scene = replace(SCENE, at_s=100.0)
    with pytest.raises(FusionError, match="host_crash cna-03 started at 20s and 1m20s, but the"):
        changes_of("without host_crash", scene)


def test_vms_that_may_be_created_are_accepted_until_the_instant_is_reached() -> None:
    scene = replace(SCENE, expected=True)
    assert only("stop made-12", scene).target == "made-12"
    with pytest.raises(FusionError, match="VM 'made-12' not found"):
        changes_of("stop made-12", SCENE)
    assert PartyRole.VM in scene.parties.names


def test_vms_that_do_not_exist_yet_are_named_with_the_remedy() -> None:
    with pytest.raises(FusionError, match="there are no VMs yet at 55s; choose a later --until"):
        changes_of("migrate db-01", replace(SCENE, vms=()))
