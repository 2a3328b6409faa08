"""Copies carry what disk loads write, so the line decides whether an RPO is kept."""

import re

import pytest

from cluster.tools.chaos.file import load as load_experiment
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import candidates_for
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.chaos.experiment.observations import observed_behind
from fusion.units import MIB
from tests.support.experiments.lab_experiments import CLIENT, fault, simulate
from tests.support.sites.paired_sites import alarms, await_copy, group, paired_sites, small_shop
from tests.support.worlds.simulations import violations

LINE = {"name": "lyon", "bandwidth": "80Mbit/s"}
LINE_BYTES_S = 10_000_000


def writer(share, name="db", size="100GiB", **disk):
    """Return a VM that writes ``share`` of what the line carries."""
    load = {"iops": 50, "rate": f"{round(share * LINE_BYTES_S)}B/s", "reads": "0%"} | disk
    return {
        "name": name,
        "vcpus": 1,
        "memory": "1GiB",
        "boot": "2s",
        "disk": load,
        "volumes": [{"size": size}],
    }


def keys(*vms, every=30):
    return {
        "vms": list(vms),
        "second_site": LINE,
        "site_groups": [{"name": "shop", "vms": "db*", "every": every}],
    }


def sites(described):
    return paired_sites(small_shop(**described, clients=[]))


def ages_s(paris, lasting_s):
    found = []
    for _ in range(lasting_s // 2):
        paris.run(2)
        found.append(group(paris).age_s)
    return found


def was_late(paris):
    return any(event.kind == "site.copy-late" for event in paris.events)


#: An hour of copies has no quiet time, and takes two minutes on a slow core.
DURATIONS = [200, pytest.param(3600, marks=[pytest.mark.nightly, pytest.mark.timeout(600)])]


@pytest.mark.parametrize("lasting_s", DURATIONS)
def test_a_sufficient_line_keeps_the_rpo_from_the_first_interval(lasting_s):
    with sites(keys(writer(1 / 1.2))) as (paris, _):
        assert max(ages_s(paris, lasting_s)) <= 30
        assert not was_late(paris)
        assert group(paris).change_bps == pytest.approx(8 * LINE_BYTES_S / 1.2)
        # The thin volume has grown, and the snapshots for copies take nothing.
        (volume,) = paris.volumes
        assert volume.allocated_bytes == pytest.approx(lasting_s * LINE_BYTES_S / 1.2, rel=0.1)


@pytest.mark.parametrize("lasting_s", DURATIONS)
def test_copies_fall_behind_on_a_slow_line(lasting_s):
    with sites(keys(writer(1 / 0.8))) as (paris, _):
        assert ages_s(paris, lasting_s)[-1] > 0.2 * lasting_s
        assert alarms(paris) == {"site.copy-late"}
        assert "100 Mbit/s" in group(paris).reason


def test_no_copy_is_larger_than_its_volume():
    with sites(keys(writer(5, size="100MiB"))) as (paris, _):
        paris.run(60)
        assert group(paris).copied_bytes == 100 * MIB
        assert not was_late(paris)


@pytest.mark.parametrize("count", [1, pytest.param(40, marks=pytest.mark.nightly)])
def test_a_group_with_a_long_rpo_does_not_hold_up_another(count):
    described = keys(writer(0.6), writer(0.23 / count, "files-{}") | {"count": count})
    described["site_groups"].append({"name": "files", "vms": "files-*", "every": 240})
    with sites(described) as (paris, _):
        paris.run(260)
        assert not was_late(paris)


@pytest.mark.parametrize(("kind", "target"), [("site_partition", "paris"), ("array_hang", "san")])
def test_a_transfer_stalls_without_its_line_or_its_array(kind, target):
    storage = {"arrays": [{"name": "san", "datastores": [{"name": "ds", "capacity": "1TiB"}]}]}
    with sites(keys(writer(2), every=60) | {"storage": storage}) as (paris, lyon):
        await_copy(lyon)
        paris.run(3)
        before = group(paris).to_dict()
        left_s = before["waiting_bytes"] / LINE_BYTES_S
        with paris.fault(kind, target):
            paris.run(20)
        paris.run(left_s - 18)
        assert group(paris).copied_bytes == before["copied_bytes"]
        paris.run(25)
        assert group(paris).copied_bytes > before["copied_bytes"]


def test_a_planned_failover_waits_for_the_backlog_and_copies_go_back():
    with sites(keys(writer(3))) as (paris, _):
        paris.run(30)
        task = group(paris).fail_over(wait=False)
        paris.run(60)
        assert group(paris).state == "moving"
        assert violations(paris, settled=True) == []
        task.wait()
        paris.run(30)
        assert group(paris).served_by == "lyon"
        assert group(paris).waiting_bytes > 10 * LINE_BYTES_S


def test_a_failed_limit_names_the_rate_of_changes_and_gets_a_faster_line(tmp_path):
    idle = writer(3, follows="cpu") | {"workload": {"kind": "constant", "percent": 10}}
    faults = [fault("load_burst", 1, "db", percent=90), fault("site_loss", 70, "lab")]
    evidence = simulate(
        tmp_path,
        keys(idle) | CLIENT,
        faults,
        100,
        orders=[{"at": 72, "fail_over": "shop"}],
        hypotheses=[{"that": "copy_age_s <= 30s", "when": "continuous"}],
        expectations=["rpo_s <= 30s"],
    )
    for finding in evidence.verdict.findings:
        assert finding.judgement == "fail"
        assert "Mbit/s, which is more than the site link's 80 Mbit/s" in observed_behind(
            finding, evidence.run
        )
    *_, remedy = candidates_for(load_experiment(str(tmp_path / "x.yaml")), evidence)
    assert remedy.lines == ("bandwidth: 300Mbit/s  # in second_site",)
    assert carry_out(remedy.loaded, control=NO_CONTROL).run.outcomes["rpo_s"] <= 30


@pytest.mark.parametrize(
    ("share", "size", "expected"),
    [(0.9, "100GiB", "pass"), (1.1, "100GiB", "inconclusive"), (1.1, "1GiB", "pass")],
)
def test_a_short_run_does_not_pass_a_slow_line(tmp_path, share, size, expected):
    limit = {"that": "copy_age_s <= 5m", "when": "continuous"}
    orders = [{"at": 1, "do": "vm snapshot create db before"}]
    described = keys(writer(share, size=size), every=10)
    evidence = simulate(tmp_path, described, [], 10, orders=orders, hypotheses=[limit])
    assert evidence.verdict.judgement == expected


@pytest.mark.parametrize("vm", [writer(0.5), writer(0.5) | {"disk": None}], ids=["load", "idle"])
def test_a_failed_limit_names_the_cut_of_the_line(tmp_path, vm):
    described = keys({key: value for key, value in vm.items() if value is not None})
    evidence = simulate(
        tmp_path,
        described | CLIENT,
        [fault("site_partition", 10, "lab"), fault("site_loss", 50, "lab")],
        80,
        orders=[{"at": 58, "fail_over": "shop"}],
        hypotheses=[{"that": "copy_age_s <= 30s", "when": "continuous"}],
        expectations=["rpo_s <= 30s"],
    )
    of_age, of_rpo = (observed_behind(each, evidence.run) for each in evidence.verdict.findings)
    assert "during the site_partition on lab" in of_age
    aged = re.search(r"the copy aged by (\d+)s during the site_partition on lab$", of_rpo)
    assert int(aged[1]) == pytest.approx(40, abs=1)  # samples are a second apart
