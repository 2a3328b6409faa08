"""Surveys of datacenters with disks on their hosts."""

import random
from collections import Counter
from itertools import combinations

import pytest
import yaml

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import answers
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import DISKS, failures_of
from cluster.tools.survey.analysis.harm import FIRST_S, Case, Harm, TrialMethod
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.services import Basis, services_of
from cluster.tools.survey.findings.reasons import Reasons
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import MeasuredCost, Survey
from cluster.tools.survey.yearly.assumptions import assumptions_of, unknown_facts
from cluster.tools.survey.yearly.causes import causes_of
from fusion.availability.timers import timers_and_storage
from fusion.policy.availability.failover_times import failover_bound
from tests.cluster.tools.survey.short_surveys import Deaths, deaths
from tests.support.commands.single_role import result_alone
from tests.support.storage.pools import crash, pool_file

NIGHTLY = pytest.mark.nightly
WEB = {"services": [{"name": "web", "needs": [{"any": "on-*"}]}]}
DISK_LOSSES = {"failure_rates": {"disk_loss": {"after": "1000d", "lasts": "8h"}}}
VM = {"vcpus": 1, "memory": "512MiB"}
LOCAL = {
    "storage": {"local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]},
    "vms": [
        {"name": f"on-{it}", **VM, "volumes": [{"size": "1GiB", "datastore": f"ssd.{it}"}]}
        for it in ("h1", "h2")
    ],
}


def hosts_by(key, values):
    size = {"cores": 16, "memory": "128GiB"}
    return [{"name": f"h{n}", key: each, **size} for n, each in enumerate(values, 1)]


def two_clusters(**pool):
    """Return a file in which h1 to h4 have the pool, and h5 and h6 of another cluster the VMs."""
    top = {
        "clusters": [{"name": "a"}, {"name": "b"}],
        "hosts": hosts_by("cluster", "aaaabb"),
        "vms": [
            {"name": f"vm-{it}", **VM, "cluster": "b", "initial_host": it} for it in ("h5", "h6")
        ],
    }
    tree = pool_file(top=top, **pool)
    tree["storage"]["pools"][0]["hosts"] = "h[1-4]"
    return tree


def written(folder, tree):
    (folder / "design.yaml").write_text(yaml.safe_dump(tree), "utf-8")
    return str(folder / "design.yaml")


def tried(file, *names):
    """Return the result of failures at one instant, and the reasons of the services that wait."""
    with trials(services_of(load(file)), file, 1) as run:
        known = {str(each): each for each in failures_of(run.datacenter, run.services)}
        [result] = run.run([Case(tuple((FIRST_S, known[it]) for it in names), run.lasts_s)])
        assert not result.problem
        reasons = Reasons(run.datacenter, ImpactModel(run.datacenter), run.placement)
        return result, {
            it: reasons.of(result, it) for it, harm in result.harms.items() if harm.stuck
        }


def test_a_death_stalls_a_service_and_two_block_it(tmp_path):
    found = deaths(tmp_path, pool_file(3, top=WEB), roles=("host", "array"))
    [single], [spot] = found.singles, found.weak_spots
    assert (single.equal, single.cause) == (3, "pool tank briefly stalls disk I/O for 3 VMs")
    assert 23 <= single.effects[0].lost_s <= 30
    assert not single.effects[0].until_repair
    [web] = spot.services
    assert (
        web.why
        == "pool tank blocked (h1, h2 are missing; the monitors (h1, h2, h3) have no quorum)"
    )
    assert (web.remedy, web.rebuilt_s) == ("give tank five monitors, which requires 5 hosts", None)


@pytest.mark.parametrize(
    ("keys", "rebuilt_s"),
    [
        ({}, {"on-h1": 808, "on-h5": 815}),
        pytest.param({"used": "1500GiB"}, {"on-h1": float("inf")}, marks=NIGHTLY),
        pytest.param(
            {"top": {"clusters": [{"name": "a", "ha": False}]}},
            {"on-h1": 810, "on-h5": float("inf")},
            marks=NIGHTLY,
        ),
    ],
)
def test_a_rebuild_ends_a_block(tmp_path, keys, rebuilt_s):
    file = written(tmp_path, pool_file(5, **keys))
    result, reasons = result_alone(tried, file, "host h4 dies", "host h5 dies")
    assert {vm: result.harms[vm].rebuilt_s for vm in rebuilt_s} == pytest.approx(rebuilt_s, abs=2)
    assert reasons["on-h1"].remedy == "keep 4 copies in tank"


@pytest.mark.parametrize("count", [1, 2])
def test_no_failure_of_a_year_costs_more_than_the_rebuild(tmp_path, count):
    datacenter = load(written(tmp_path, pool_file(5)))
    failures = tuple(failures_of(datacenter, ()))[:count]

    def worst_s(harm):
        causes = causes_of(datacenter, [MeasuredCost(failures, 1, {"web": harm})])
        return max(each.each_s.mean() for each in causes)

    assert 790 < worst_s(Harm(0.0, 1.0, rebuilt_s=800.0)) <= 800 < worst_s(Harm(0.0, 1.0)) / 10


def test_local_volumes_wait_for_their_host_and_are_lost_with_its_disks(tmp_path):
    tree = pool_file(2, top=LOCAL | DISK_LOSSES)
    failures = " ".join(map(str, failures_of(load(written(tmp_path, tree)), ())))
    assert "array" not in failures
    assert "loses storage" not in failures
    found = deaths(tmp_path, tree, roles=("host", DISKS), pairs=False)
    sorts = {
        it.failure: [(each.name, each.sort) for each in it.services] for it in found.weak_spots
    }
    assert sorts["host h1 dies"] == [("on-h1", "local datastore")]
    assert sorts["disks of host h2 are lost"] == [("on-h2", "lost volumes")]
    assert found.runs_with_lost_data == 2
    assert all("lost" in each.at_least and each.verdict != "met" for each in found.services)


@pytest.mark.parametrize(("like", "sizes"), [("ceph", [3, 1, 2]), ("vsan", [1] * 6)])
def test_hosts_differ_by_their_duties_in_a_pool(tmp_path, like, sizes):
    datacenter = services_of(load(written(tmp_path, two_clusters(like=like))))
    equality = Equality(ImpactModel(datacenter), {"vm-h5": "h5", "vm-h6": "h6"})
    assert list(map(len, equality.classes(list(failures_of(datacenter, ()))[:6]))) == sizes


def test_answers_name_their_assumptions_and_bounds_have_the_stall(tmp_path):
    tree = pool_file(not_modelled="erasure coding", top=WEB)
    datacenter = load(written(tmp_path, tree))
    facts = unknown_facts(datacenter, is_quick=False)
    assumed = " ".join(assumptions_of(datacenter, Basis.FILE, (), facts))
    for words in ("erasure coding", "rebuild_rate"):
        assert words in assumed
    assert "rebuild_rate" in timers_and_storage(datacenter)
    assert "disk_loss" in assumed
    assert "standby" not in assumed
    bound = failover_bound(datacenter, vms=1, hosts=2, restarts_per_host=1, boot_s=10.0)
    assert 39 < bound.total_s < 45


def compare_with_exact_runs(file, pairs):
    with trials(services_of(load(file)), file, 1) as run:
        survey = Deaths(run, ("host",)) if pairs else Survey(run)
        survey.try_singles()
        if pairs:
            survey.try_pairs()
        assert not [each.problem for each in run.known.values() if each.problem]
        run.quickest = TrialMethod.EXACT
        run.known = {case: each for case, each in run.known.items() if not each.method}
        alone = {}
        for measured in survey.measured:
            for failure in measured.alike if pairs else measured.alike[-1:]:
                [exact] = run.run([survey.alone(failure)])
                alone[failure] = exact.harms
                for name, harm in measured.harms.items():
                    assert harm.stuck == exact.harms[name].stuck, (failure, name)
                    within_s = run.datacenter.renewal_s + 1
                    assert abs(harm.lost_s - exact.harms[name].lost_s) <= within_s, (failure, name)
        counted, real = Counter(), Counter()
        for measured in (each for each in survey.measured if len(each.failures) == 2):
            counted.update(
                {name: measured.equal for name, it in measured.harms.items() if it.stuck}
            )
        for both in combinations(alone, 2) if pairs else ():
            [exact] = run.run([Case(tuple((FIRST_S, each) for each in both), run.lasts_s)])
            for name, harm in exact.harms.items():
                real[name] += 2 * (harm.stuck > max(alone[each][name].stuck for each in both))
        assert counted == real


DESIGNS = {
    "ceph": two_clusters(),
    "vsan": pool_file(4, like="vsan"),
    "racks": pool_file(
        4, like="fusionstorage", domain="rack", top={"hosts": hosts_by("rack", "aabc")}
    ),
    "local": pool_file(3, top=LOCAL),
    "proxmox": pool_file(3, top={"platform": "proxmox"}),
    "vsphere": pool_file(2, like="vsan", top={"platform": "vsphere"}),
}


@pytest.mark.parametrize(
    ("design", "pairs"),
    [
        pytest.param(name, pairs, marks=() if (name, pairs) == ("local", True) else NIGHTLY)
        for name in DESIGNS
        for pairs in (False, True)
    ],
)
@pytest.mark.timeout(600)
def test_shortcuts_and_equal_parts_change_no_result(tmp_path, design, pairs):
    result_alone(compare_with_exact_runs, written(tmp_path, DESIGNS[design]), pairs)


def drawn_design(rng):
    """Return a file with room for all restarts, and hosts that die."""
    like, count = rng.choice(["ceph", "vsan", "vsan", "fusionstorage"]), rng.randint(3, 7)
    members = [f"h{n}" for n in range(1, rng.randint(max(3, count - 1), count) + 1)]
    pool = {"like": like, "stall": "4s", "domain": rng.choice(["host", "host", "rack"])}
    if like != "vsan":
        pool["copies"] = rng.randint(2, 3)
        pool["minimum"] = rng.randint(1, 2)
        pool["monitors"] = rng.sample(members, 3)
    stores = ["tank"] * rng.randint(3, 6) + [f"ssd.{rng.choice(members)}"] * rng.randint(0, 1)
    vms = [
        {"name": f"vm{n}", **VM, "boot": "2s", "volumes": [{"size": "1GiB", "datastore": store}]}
        for n, store in enumerate(stores)
    ]
    hosts = hosts_by("rack", ["a", "b", "c", *rng.choices("abcd", k=count - 3)])
    tree = pool_file(top={"hosts": hosts, "vms": vms}, **pool)
    tree["storage"]["pools"][0]["hosts"] = members
    tree["storage"] |= LOCAL["storage"]
    return tree, rng.sample([each["name"] for each in hosts], rng.choice([1, 2, 2, 2]))


@pytest.mark.parametrize(
    "number", [pytest.param(each, marks=NIGHTLY if each >= 3 else ()) for each in range(50)]
)
def test_study_survey_and_run_find_the_same_blocked_vms(tmp_path, number):
    tree, dead = drawn_design(random.Random(number))
    file, lost = written(tmp_path, tree), "+".join(f"host:{each}" for each in dead)
    [loss] = answers(check_file(file), [lost], [], 600.0).losses[lost]
    _, reasons = result_alone(tried, file, *(f"host {each} dies" for each in dead))
    with Datacenter.simulate(file, seed=number) as dc:
        dc.run(3)
        crash(dc, *dead)
        dc.run(25)
        before = {client.vm: client.answered for client in dc.clients}
        dc.run(3)
        silent = {client.vm for client in dc.clients if client.answered == before[client.vm]}
    assert {vm for each in loss.left_out for vm in each.vms} == reasons.keys() == silent
    assert {each.sort for each in reasons.values()} <= {"monitors", "copies", "local datastore"}


@pytest.mark.parametrize("minimum", [2, pytest.param(3, marks=NIGHTLY)])
def test_a_shared_process_is_named_if_it_alone_blocks_a_pool(tmp_path, minimum):
    tree = pool_file(3, top=WEB | {"hosts_per_process": 2}, minimum=minimum)
    _, reasons = tried(written(tmp_path, tree), "host h1 hangs (with h2)")
    assert ("hosts_per_process" in reasons["web"].remedy) == (minimum == 2)


@pytest.mark.parametrize("like", ["ceph", pytest.param("vsan", marks=NIGHTLY)])
def test_a_blocked_shared_volume_is_the_reason(tmp_path, like):
    own = {**VM, "volumes": [{"size": "1GiB", "datastore": "gold"}]}
    vms = [{"name": f"on-{it}", **own, "initial_host": it} for it in ("h1", "h2")]
    shared = {
        "name": "db",
        "vms": ["on-h1", "on-h2"],
        "volume": {"size": "1GiB", "datastore": "tank"},
    }
    tree = pool_file(4, top=WEB | {"vms": vms, "guest_clusters": [shared]}, like=like)
    tree["storage"]["pools"][0]["hosts"] = "h[123]"
    tree["storage"]["arrays"] = [
        {"name": "san", "datastores": [{"name": "gold", "capacity": "1TiB"}]}
    ]
    _, reasons = tried(written(tmp_path, tree), "host h1 dies", "host h2 dies")
    assert reasons["web"].about == "tank"
