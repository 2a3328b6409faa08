"""A lack of room or another obstacle fails a limit on orders; other refusals prove nothing."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from cluster.api.operations.balancing import failure_of
from cluster.api.operations.balancing_rows import recommendation_row
from cluster.cli.chaos.summary import lines_of
from cluster.roles.vrm.vms.program_check import check_no_program
from cluster.rpc.v1.balancing_pb2 import Recommendation
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.base.reasons import is_lack_of_room, obstacle_of
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.chaos.experiment.spec import Comparison
from fusion.chaos.experiment.verdict import judge
from fusion.errors import Refused
from fusion.programs.data import NotWithProgram
from tests.support.experiments.every_order import experiment_in

VM = {"vcpus": 2, "memory": "40GiB", "boot": "1s", "shutdown": "1s"}
THICK = {"volumes": [{"size": "10GiB", "thin": False, "datastore": "gold"}]}
APPS = [VM | THICK | {"name": f"app-{n}", "initial_host": f"h{n}"} for n in (1, 2)]
SMALL = [app | {"memory": "1GiB"} for app in APPS]
HOSTS = {"name": "h{}", "count": 2, "cores": 8, "memory": "64GiB"}
NEAR = [{"name": "gold", "capacity": "25GiB"}, {"name": "near", "capacity": "2GiB"}]
FAR = [{"name": "far", "capacity": "2GiB"}]
FILE = {
    "datacenter": "lab",
    "hosts": [HOSTS],
    "storage": {
        "arrays": [{"name": "san-1", "datastores": NEAR}, {"name": "san-2", "datastores": FAR}]
    },
    "vms": [*APPS, VM | {"name": "idle", "start": False}],
}
ROOMY = {"vms": SMALL}
RESERVE = ROOMY | {
    "clusters": [{"name": "default", "admission": {"policy": "slots", "tolerated_hosts": 1}}]
}
SWAP = {
    "vms": [VM | {"name": "idle", "start": False}],
    "clusters": [{"name": "default", "memory_overcommit": True}],
}
TIGHT = {"hosts": [HOSTS | {"count": 1}], "vms": [SMALL[0] | {"memory": "2GiB"}]}
LOCAL = ROOMY | {"storage": {"local": [{"name": "gold", "hosts": "h*", "capacity": "15GiB"}]}}
SITES = {
    "vms": [VM | {"name": "app-{}", "count": 2}],
    "second_site": {"file": "lyon.yaml"},
    "site_groups": [{"name": "shop", "vms": "app-*", "every": "1m"}],
}
COPIED = ROOMY | {
    "second_site": {"name": "lyon"},
    "site_groups": [{"name": "shop", "vms": "app-1", "every": "1m"}],
}
ALL_COPIED = COPIED | {"site_groups": [{"name": "shop", "vms": "app-*", "every": "1m"}]}
ROLL = "host maintenance roll 'h*' --work 1s"
FILL = "volume create ballast 5GiB --thick --datastore gold"
DATA = "volume create data 3GiB --thick --datastore gold"

#: Keys of the datacenter, and orders, of which the last one is not carried out.
WITHOUT_ROOM = [
    ({}, ROLL),
    ({}, "host maintenance enter h1"),
    ({}, "host off h1 --migrate"),
    ({}, "host reboot h1 --migrate"),
    ({}, "vm migrate app-1"),
    ({}, "vm migrate app-1 --to h2"),
    ({}, "vm start idle"),
    ({}, "vm create extra --memory 40GiB --start"),
    ({}, "vm clone idle copy --start"),
    ({}, "vm clone app-1 copy"),
    ({}, "vm protect app-1"),
    ({}, "volume create data 9GiB --thick --datastore gold"),
    ({}, f"{DATA}; volume resize data 9GiB"),
    ({}, f"{DATA}; volume migrate data near"),
    ({}, f"{DATA}; volume migrate data far"),
    ({}, f"volume create x 1GiB --thick --datastore far; {FILL}; volume migrate x gold"),
    ({}, "vm create extra --memory 100GiB --start"),
    ({}, "datastore evacuate gold"),
    (ROOMY, f"{FILL}; vm hibernate app-1"),
    (ROOMY, f"{FILL}; vm snapshot create app-1 before --memory"),
    (TIGHT, "vm hibernate app-1; vm create big --memory 60GiB --boot 1s --start; vm wake app-1"),
    (TIGHT, "vm create big --memory 57GiB --boot 1s --start; vm set app-1 --memory 8GiB"),
    (RESERVE, ROLL),
    (RESERVE, "vm create extra --memory 40GiB --start"),
    (SWAP, "vm start idle"),
    (LOCAL, "vm migrate app-1 --with-disks"),
    (SITES, "site fail-over shop"),
    (SITES, "site test shop"),
    (ALL_COPIED, "site test shop"),
]
OTHER_REASONS = [
    ({}, "vm migrate app-1 --to h1"),
    ({}, "vm migrate idle"),
    ({}, "host off h1"),
    ({}, "vm start app-1"),
    (ROOMY, "vm pause app-1; host maintenance enter h1"),
]
ENTER = "host maintenance enter h1"
PROTECT = "site protect --group more --vms app-2"
APART = {"clusters": [{"name": "c", "rules": [{"name": "r", "kind": "keep-apart", "vms": "*"}]}]}
ONE = VM | {"name": "app", "initial_host": "h1"}
GPU = {"hosts": [HOSTS | {"gpus": {"model": "t4", "passthrough": 1}}], "vms": [ONE | {"gpu": "t4"}]}
MIXED = ROOMY | {
    "hosts": [
        HOSTS | {"count": 1, "cpu_generation": "icelake"},
        HOSTS | {"count": 1, "first": 2, "cpu_generation": "haswell"},
    ]
}
ONE_VLAN = {
    "networks": {
        "switches": [{"name": "dvs", "vlans": "10"}],
        "port_groups": [{"name": "office", "vlan": 10}],
    }
}
POOL = {"name": "gold", "like": "ceph", "hosts": "h*", "disks": "1TiB", "copies": 2}
OBSTACLES = [
    ({}, "drs rule add apart --keep-apart app-1 --keep-apart app-2; vm migrate app-1", "rule"),
    (ROOMY | APART, ROLL, "rule"),
    (ROOMY | APART, ENTER, "rule"),
    (ROOMY | APART, "vm migrate app-1 --to h2", "rule"),
    (ROOMY | APART, "vm create extra --start", "rule"),
    ({"vms": [VM | {"name": "app", "pinned_to": "h1"}]}, ROLL, "pinned"),
    (LOCAL, ENTER, "disks"),
    (GPU, "host reboot h1 --migrate", "device"),
    (GPU, "vm hibernate app", "device"),
    (ROOMY | {"vrm": {"vms": ["app-1"]}}, "vm stop app-1; host off h2 --shut-down", "setting"),
    (COPIED, "vm stop app-1; vm delete app-1", "setting"),
    (COPIED, "vm protect app-1", "setting"),
    (ROOMY | {"vrm": {"vms": ["app-1", "app-2"]}}, "vm stop app-2; vm delete app-2", "setting"),
    (COPIED | ONE_VLAN, "site test shop", "network"),
    (COPIED, "volume create quorum 1GiB --shared; volume attach quorum app-1", "setting"),
    (COPIED | {"vrm": {"vms": ["app-2"]}}, PROTECT, "setting"),
    (COPIED | {"vms": [SMALL[0], SMALL[1] | {"fault_tolerance": True}]}, PROTECT, "setting"),
    (MIXED, ROLL, "cpu-model"),
    (TIGHT, ROLL, "no-host"),
    (ROOMY, f"host off h2 --shut-down; {ENTER}", "no-host"),
    (ROOMY | {"clusters": [{"name": "c", "quorum": {"watchdog": "5s"}}]}, ROLL, "quorum"),
    (ROOMY | {"storage": {"pools": [POOL]}}, ROLL, "pool"),
    (ROOMY | {"storage": {"pools": [POOL]}}, ENTER, "pool"),
]
STEP_S = 8


def loaded(folder, keys, commands, **more):
    orders = [{"at": STEP_S * n, "do": do} for n, do in enumerate(commands.split("; "))]
    usual = {"settle": 3, "duration": STEP_S * len(orders), "expectations": ["orders_s <= 1h"]}
    lyon = {"datacenter": "lyon", "hosts": [HOSTS | {"count": 1}], "storage": FILE["storage"]}
    (folder / "lyon.yaml").write_text(json.dumps(lyon))
    return experiment_in(folder, FILE | keys, orders=orders, **usual | more)


@pytest.mark.parametrize(
    ("keys", "commands", "lacks_room"),
    [*((*case, True) for case in WITHOUT_ROOM), *((*case, False) for case in OTHER_REASONS)],
)
def test_a_lack_of_room_fails_the_limit_and_a_mistake_does_not(
    tmp_path, keys, commands, lacks_room
):
    evidence = carry_out(loaded(tmp_path, keys, commands))
    *earlier, last = evidence.run.orders
    assert [order.problem for order in earlier] == [""] * len(earlier)
    assert last.outcome in ("refused", "failed"), last.problem
    assert last.lacks_room == lacks_room, last.problem
    assert evidence.verdict.judgement == ("fail" if lacks_room else "inconclusive")


@pytest.mark.parametrize(("keys", "commands", "obstacle"), OBSTACLES)
def test_any_other_obstacle_fails_the_limit(tmp_path, keys, commands, obstacle):
    evidence = carry_out(loaded(tmp_path, keys, commands))
    last = evidence.run.orders[-1]
    assert (last.obstacle, last.lacks_room) == (obstacle, False), last.problem
    assert evidence.verdict.judgement == "fail"


def test_a_failed_recommendation_keeps_its_obstacle():
    failed = Recommendation(number=1, state="failed", outcome="h2 is full", obstacle="room")
    assert is_lack_of_room(failure_of([recommendation_row(failed)]))


def test_the_summary_has_the_figures_of_a_second_like_order(tmp_path):
    commands = "vm create a --memory 41GiB --start; vm create b --memory 42GiB --start"
    experiment = loaded(tmp_path, {}, commands)
    text = " ".join(lines_of(carry_out(experiment), experiment.datacenter))
    assert "41 GiB needed" in text
    assert "42 GiB needed" in text


def test_the_cause_outlives_the_vrm_and_counts_although_the_control_has_it_too(tmp_path):
    crash = {"kind": "vrm_crash", "at": 3, "lasts": 2}
    evidence = carry_out(loaded(tmp_path, {}, "vm start idle", faults=[crash], duration=15))
    assert evidence.control.orders[0].lacks_room
    assert evidence.verdict.judgement == "fail"


def test_a_roll_fails_if_its_room_is_taken_on_the_way(tmp_path):
    keys = {
        "hosts": [{"name": "tiny", "cores": 8, "memory": "16GiB"}, HOSTS],
        "vms": APPS[:1],
    }
    commands = (
        "host maintenance roll tiny h1 --work 12s; vm create b --memory 40GiB --boot 1s --start"
    )
    roll, _ = carry_out(loaded(tmp_path, keys, commands, duration=30)).run.orders
    assert (roll.outcome, roll.lacks_room) == ("failed", True)


def test_a_failure_needs_an_upper_limit_and_an_order_that_must_not_fail(tmp_path):
    evidence = carry_out(loaded(tmp_path, {}, ROLL))
    experiment, run = evidence.experiment, evidence.run
    [limit] = experiment.expectations
    for other in (replace(limit, comparison=Comparison.ABOVE), replace(limit, figure="failovers")):
        verdict = judge(replace(experiment, expectations=(other,)), NO_CONTROL, run)
        assert verdict.judgement == "inconclusive"
    allowed = replace(run, orders=(replace(run.orders[0], may_fail=True),))
    assert judge(experiment, NO_CONTROL, allowed).judgement == "inconclusive"


@pytest.mark.parametrize("that", ["orders_s <= 1h", "failovers == 0"])
@pytest.mark.parametrize(
    ("command", "words"),
    [
        (ROLL, "memory_overcommit"),
        ("vm migrate app-*", "--dry-run"),
        ("host off h1", "--shut-down"),
    ],
)
def test_the_summary_has_the_reason_once(tmp_path, command, words, that):
    experiment = loaded(tmp_path, {}, command, expectations=[that])
    text = " ".join(lines_of(carry_out(experiment), experiment.datacenter))
    assert text.count(words) == 1


def test_a_real_program_is_an_obstacle():
    core = SimpleNamespace(program_data=SimpleNamespace(has_program=lambda *_: True))
    with pytest.raises(Refused) as refusal:
        check_no_program(
            core, SimpleNamespace(number=1, name="db", title="db"), NotWithProgram.EXPORT
        )
    assert obstacle_of(refusal.value) == "setting"
