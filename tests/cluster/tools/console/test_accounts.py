"""A state history has the accounts of ``fusion status`` and of experiments."""

import json
from collections import Counter

import pytest

from cluster import Datacenter
from cluster.live.actors.power import LivePower
from cluster.rpc.faults import fault_from_message, fault_message
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.telemetry.state_history.accounts import tables as account_tables
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from cluster.tools.console.catalog import read
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.records import from_records, to_records
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.accounting import all_accounts
from fusion.health.accounts.documents import account_to_json
from tests.released.interfaces import fusion
from tests.support.availability.three_outages import CASES, DURATION_S, FILE, of_json, of_rows
from tests.support.experiments.lab_experiments import CLIENT, DB, LAB, fault, write_experiment
from tests.support.experiments.one_fault import datacenter_for
from tests.support.storage.pools import crash, pooled


def tables_of(dc, folder):
    dc.write_run(folder / "run")
    return read(folder / "run").document["tables"]


def tables_without_accounts(folder):
    """Return the tables of a run as if it had been recorded in format 1, without accounts."""
    document = json.loads((folder / "picture.json").read_text())
    del document["tables"]["accounts"]
    (folder / "picture.json").write_text(json.dumps(document | {"format": 1}))
    return read(folder).document["tables"]


def compare_with_experiment(folder, file, faults, duration_s):
    conditions = ["violations == 0"]
    loaded = load(write_experiment(folder, file, faults, duration_s, expectations=conditions))
    run = run_in_new_world(loaded, faulted=True, history_file=folder / "run").run
    rows = read(folder / "run").document["tables"]["accounts"].values()
    shown = of_rows(rows, run.began_s + run.lasted_s)
    assert shown == pytest.approx(of_json(map(account_to_json, run.accounts)), abs=0.05)
    return shown


@pytest.fixture
def calculations(monkeypatch):
    """The facts of all calculations."""
    seen = []

    def noting(facts):
        seen.append(facts)
        return all_accounts(facts)

    monkeypatch.setattr(account_tables, "all_accounts", noting)
    return seen


@pytest.mark.parametrize("name", CASES)
def test_accounts_are_those_of_the_experiment(name, tmp_path):
    case = CASES[name]
    shown = compare_with_experiment(tmp_path, FILE, [case.fault], DURATION_S)
    assert shown[case.service, case.cause] > 15


@pytest.mark.parametrize("name", CASES)
def test_open_accounts_are_those_of_status(name, tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    case = CASES[name]
    options = {key: case.fault[key] for key in ("peers", "planes") if key in case.fault}
    with Datacenter.simulate(FILE, seed=1) as dc:
        dc.time.pause()
        dc.serve_commands()
        dc.run(5)
        dc.fault(case.fault["kind"], *case.fault["targets"], **options)
        dc.run(24)
        accounts = json.loads(fusion("status", "--json")[1])["accounts"]
        rows = tables_of(dc, tmp_path)["accounts"].values()
        assert of_rows(rows, dc.now) == pytest.approx(of_json(accounts), abs=0.05)
    assert (case.service, case.cause) in of_json(accounts)
    returns_s = {row["name"]: row["outlooks"][-1]["returns"] for row in rows}
    assert returns_s == pytest.approx({it["name"]: it["returns_s"] for it in accounts}, abs=1)


def accounts_after_resume(state, folder, seconds):
    """Return the lost time by name and cause, as the history and as status have it."""
    with Datacenter.simulate(state) as dc:
        world = dc._driver.world
        folder.mkdir()
        with HistoryObserver(folder, RunRequest(world.datacenter, seconds)) as observer:
            for _ in range(seconds):
                dc.run(1)
                observer.observe(world)
        phases = [(it.name, phase) for it in dc.outages() for phase in it.phases]
        shown = of_rows(read(folder).document["tables"].get("accounts", {}).values(), dc.now)
    expected = Counter()
    for name, phase in phases:
        expected[name, phase.cause] += phase.lost_s
    return shown, dict(expected)


@pytest.mark.filterwarnings("ignore:.*services not responding:RuntimeWarning")
@pytest.mark.parametrize(("ha", "saved_after_s"), [(True, 8), (False, 150)])
def test_an_outage_over_a_resume_has_the_account_of_status(ha, saved_after_s, tmp_path):
    services = [{"name": "shop", "needs": [{"any": "db"}]}]
    file = LAB | {"vms": [DB | {"ha": ha}], "services": services}
    with Datacenter.simulate(file, seed=1) as dc:
        dc.fault("host_crash", "h1")
        dc.run(saved_after_s)
        state = dc.save_state(tmp_path / "state")
    shown, expected = accounts_after_resume(state, tmp_path / "run", 10)
    lost_s = sum(lost_s for (name, _), lost_s in expected.items() if name == "shop")
    assert lost_s > saved_after_s - 1
    assert shown == pytest.approx(expected, abs=0.05)


def test_a_resume_is_no_outage_and_keeps_earlier_ones(tmp_path):
    vms = [DB | {"name": name, "boot": "5s"} for name in ("db", "calm")]
    file = LAB | {"vms": vms, "clients": [{"vms": "all", "every": "500ms"}]}
    with Datacenter.simulate(file, seed=1) as dc:
        dc.run(2)
        dc.fault("guest_crash", "db")
        dc.run(15)
        state = dc.save_state(tmp_path / "state")
    shown, expected = accounts_after_resume(state, tmp_path / "run", 10)
    assert {name for name, _ in shown} == {"db"}
    assert shown == pytest.approx(expected, abs=0.05)


def test_a_long_outage_keeps_only_its_own_facts(tmp_path, calculations):
    left = DB | {"name": "left", "initial_host": "h2", "ha": False}
    services = [{"name": f"of-{vm}", "needs": [{"any": vm}]} for vm in ("db", "left")]
    faults = [fault("host_crash", 2, "h2"), *(fault("guest_crash", at, "db") for at in (9, 250))]
    compare_with_experiment(tmp_path, {"vms": [DB, left], "services": services}, faults, 280)
    assert len(calculations[-1].guests["db"]) == 1
    assert len(calculations) < 100


def test_only_a_fault_without_a_duration_lasts_to_the_end(tmp_path):
    faults = [fault("host_crash", 2), fault("host_hang", 3, "h2") | {"lasts": "1s"}]
    compare_with_experiment(tmp_path, LAB, faults, 8)
    rows = read(tmp_path / "run").document["tables"]["faults"].values()
    marks = {row["kind"]: row.get("to_the_end", False) for row in rows}
    assert marks == {"host_crash": True, "host_hang": False}


def test_a_live_console_learns_that_a_fault_lasts_to_the_end():
    lasting = Fault(FaultKind.HOST_CRASH, 2.0, 780.0, ("h1",), to_the_end=True)
    assert from_records(to_records((lasting,))) == (lasting,)
    assert fault_from_message(fault_message(lasting)) == lasting


def test_many_outages_are_complete_although_seldom_calculated(tmp_path, monkeypatch):
    monkeypatch.setattr(account_tables, "OUTAGES_PER_S", 0.001)
    assert compare_with_experiment(tmp_path, LAB | CLIENT, [fault("host_crash", 2)], 30)


def test_each_crash_by_hand_is_one_failure_with_its_effect_on_the_pool(tmp_path):
    with pooled(5, top={"platform": "proxmox"}) as dc:
        dc._driver.do(lambda it: LivePower(it.network).off("h1"))  # no fault explains this one
        dc.run(60)
        crash(dc, "h2")
        dc.run(60)
        tables = tables_of(dc, tmp_path)
    assert [(row["hosts"], row["faults"]) for row in tables["outages"].values()] == [
        (["h1"], []),
        ([], [{"kind": "host_crash", "targets": ["h2"]}]),
    ]
    causes = {row["cause"] for row in tables["waits"].values()}
    assert causes >= {"fencing", "pool-stall", "pool-blocked"}


def test_a_record_without_accounts_has_the_phases_of_its_failovers(tmp_path):
    compare_with_experiment(tmp_path, CLIENT, [fault("host_crash", 2)], 30)
    tables = tables_without_accounts(tmp_path / "run")
    (account,) = tables["accounts"].values()
    assert {it["cause"] for it in account["phases"]} >= {"detection", "fencing", "guest-boot"}
    (failure,) = tables["outages"].values()
    assert failure["faults"] == [{"kind": "host_crash", "targets": ["h1"]}]
    assert "outage" in {row["level"] for row in tables["health"].values()}


def test_a_vm_that_ha_gave_up_is_down_until_its_start_in_a_record_without_accounts(tmp_path):
    vms = [DB | {"name": it, "ha": False, "autostart": it == "auto"} for it in ("a", "b", "auto")]
    with Datacenter.simulate(LAB | {"vms": vms}, seed=1) as dc:
        dc.fault("host_crash", "h1", duration=20)
        dc.run(30)
        dc.vms["a"].start()
        dc.run(5)
        ends_s = {it["name"]: it["ended"] for it in tables_of(dc, tmp_path)["accounts"].values()}
    rows = {
        row["name"]: row for row in tables_without_accounts(tmp_path / "run")["accounts"].values()
    }
    assert {vm: row["ended"] for vm, row in rows.items()} == pytest.approx(ends_s, abs=1)
    assert rows["b"]["ended"] is None
    assert "HA is off" in rows["b"]["phases"][-1]["text"]


def test_an_outage_ends_when_the_other_site_runs_its_vm(tmp_path):
    with Datacenter.simulate(datacenter_for(FaultKind.SITE_LOSS), seed=1) as dc:
        dc.run(30)
        dc.fault("site_loss", "paris")
        dc.run(20)
        dc.sites.groups["shop"].fail_over(force=True)
        dc.run(20)
        rows = tables_of(dc, tmp_path)["accounts"].values()
        assert {cause for _, cause in of_rows(rows, dc.now)} == {"site-down", "site-recovery"}
    assert all(row["ended"] for row in rows)
