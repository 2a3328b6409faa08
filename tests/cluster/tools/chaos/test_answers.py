"""The short answer: what it always has, and what only if that could reverse the verdict."""

import json
from dataclasses import replace
from xml.etree import ElementTree

import pytest

from cluster.cli.chaos.seed_answers import seed_lines
from cluster.cli.chaos.summary import lines_of
from cluster.files import datacenter
from cluster.files.junit import junit_text
from cluster.tools.chaos.file import load
from cluster.tools.chaos.report import suite_of
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.page import page
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.caveats import with_caveats
from fusion.chaos.experiment.evidence import (
    NO_CONTROL,
    Finding,
    Judgement,
    Remark,
    Run,
    ServiceLeader,
)
from fusion.chaos.experiment.spec import Comparison, Condition
from fusion.chaos.experiment.verdict import judge
from fusion.health.accounts.outage_account import AccountKind
from tests.support.experiments.chaos_evidence import (
    EMPTY,
    account,
    failed,
    passed,
    passed_seed,
    service_result,
)

DB = {"name": "db-{}", "count": 2, "vcpus": 1, "memory": "8GiB"}
SITE = {
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB"}],
    "vms": [DB],
    "services": [{"name": "shop", "needs": [{"primary": "db-*", "takeover": "5s"}]}],
}
STATED_BOOT = {"vms": [DB | {"boot": "10s"}]}
#: With the host that crashes for 40 s.
OF_THE_FAULT = {"hosts": [SITE["hosts"][0] | {"name": "cna-{:02d}"}]}
RESTART = (("fencing", "h1", 10), ("guest-boot", "db-1", 10))
UNMANAGED = (("management", "vrm", 120),)


def written(folder, keys):
    file = folder / "site.yaml"
    file.write_text(json.dumps(SITE | keys))
    return str(file)


def at_most(bound, figure="service_lost_s", pattern=""):
    return Condition(figure, Comparison.AT_MOST, bound, pattern)


def judged(file, causes, *conditions, share=1.0):
    """Return the evidence of a run in which the shop was down, and got a new leader."""
    shop = account("shop", 20, *causes, kind=AccountKind.SERVICE, share=share)
    leaders = (ServiceLeader(0, "db-1"), ServiceLeader(25, "db-2"))
    run = Run(
        looks=passed().run.samples,
        outcomes={"service_lost_s": shop.lost_s, "rpo_s": 0, "rpo_s@web": 0, "alarms": 1},
        faults=passed().run.faults,
        services=(service_result("shop", shop.lost_s, shop.lost_s, 0, leaders=leaders),),
        accounts=(shop,),
    )
    experiment = replace(passed().experiment, hypotheses=(), expectations=conditions)
    verdict = judge(experiment, NO_CONTROL, run)
    evidence = replace(passed(), experiment=experiment, run=run, verdict=verdict)
    return with_caveats(evidence, datacenter.load(file))


def views(evidence):
    junit = ElementTree.fromstring(junit_text([suite_of(evidence)]))
    summary = " ".join(" ".join(lines_of(evidence, EMPTY)).split())
    cases = "".join(text for case in junit.iter("testcase") for text in case.itertext())
    return summary, cases, page(evidence)


@pytest.mark.parametrize(
    ("keys", "causes", "limit_s", "assumed"),
    [
        ({}, RESTART, 245, "storage.lease 9s, vms.boot 10s; 3m45s more would fail"),
        ({}, RESTART, 246, ""),
        ({}, RESTART, 19, ""),
        (STATED_BOOT, RESTART, 60, "storage.lease 9s; 40s more would fail"),
        (STATED_BOOT | {"storage": {"lease": "9s"}}, RESTART, 60, ""),
        ({"platform": "vsphere"}, RESTART, 60, "vms.boot 1m; 40s more would fail"),
        (
            {"platform": "proxmox"},
            [("host-boot", "h1", 120)],
            100,
            "hosts.boot 2m; 20s less would pass",
        ),
        ({}, UNMANAGED, 61, "vrm.takeover 2m; 59s less would pass"),
        (STATED_BOOT, RESTART * 2, 60, "storage.lease 9s; 10s more in each of 2 phases would fail"),
        ({}, UNMANAGED, 59, ""),
        (OF_THE_FAULT, [("host-down", "cna-03", 41)], 60, "hosts.boot 0s; 19s more would fail"),
        (OF_THE_FAULT, [("pool-blocked", "tank", 44)], 60, "hosts.boot 0s; 16s more would fail"),
        (OF_THE_FAULT, [("pool-blocked", "tank", 46)], 60, ""),
    ],
)
def test_a_value_is_assumed_if_its_range_crosses_the_limit(
    keys, causes, limit_s, assumed, tmp_path
):
    evidence = judged(written(tmp_path, keys), causes, at_most(limit_s))
    assert evidence.caveats == ((Remark("assumed", assumed),) if assumed else ())
    assert all(assumed in view for view in views(evidence))


@pytest.mark.parametrize("needs", [{"shop": ["db-1"], "site": ["web"]}, {"shop": ["db-1", "web"]}])
@pytest.mark.parametrize(
    ("limit_s", "texts"), [(60, ["vms.boot 10s; 50s more would fail"]), (121, [])]
)
def test_a_shorter_outage_can_reverse_a_pass(needs, limit_s, texts, tmp_path):
    vms = [DB | {"boot": "40s"}, {"name": "web", "vcpus": 1, "memory": "1GiB"}]
    services = [{"name": name, "needs": [{"all": needs[name]}]} for name in needs]
    file = written(tmp_path, {"vms": vms, "services": services})
    evidence = judged(file, [("guest-boot", "db-1", 40)], at_most(limit_s))
    web = account("web", 20, ("guest-boot", "web", 10))
    run = replace(evidence.run, accounts=(*evidence.run.accounts, web))
    if "site" in needs:
        accounts = (*run.accounts, replace(web, name="site", kind=AccountKind.SERVICE))
        results = (*run.services, service_result("site", 10, 10, 0))
        run = replace(run, accounts=accounts, services=results)
    caveats = with_caveats(replace(evidence, run=run), datacenter.load(file)).caveats
    assert list(caveats) == [Remark("assumed", text) for text in texts]


def test_an_assumption_counts_with_the_share_of_the_users(tmp_path):
    assert not judged(written(tmp_path, {}), RESTART, at_most(130), share=0.5).caveats


def test_no_assumption_appears_if_another_condition_fails_anyway(tmp_path):
    assert not judged(written(tmp_path, {}), UNMANAGED, at_most(100), at_most(0, "alarms")).caveats


@pytest.mark.parametrize(
    ("keys", "conditions", "is_said"),
    [
        ({}, [at_most(0, "rpo_s")], True),
        ({}, [at_most(0, "rpo_s", "web")], False),
        ({}, [at_most(0, "rpo_s"), at_most(1)], False),
        ({}, [at_most(999)], False),
        (
            {"guest_clusters": [{"name": "sql", "vms": "db-*", "volume": {"size": "10GiB"}}]},
            [at_most(0, "rpo_s")],
            False,
        ),
    ],
)
def test_replication_concerns_only_a_pass_on_data_of_replicas(keys, conditions, is_said, tmp_path):
    evidence = judged(written(tmp_path, keys), RESTART, *conditions)
    assert [caveat.label for caveat in evidence.caveats] == ["not tested"] * is_said


@pytest.mark.parametrize("make", [passed, failed])
def test_notices_are_in_every_view_once(make):
    evidence = make()
    [fault] = evidence.run.faults
    wide = replace(fault, name="last", spared_links="a can still reach b", further_hosts=("far",))
    faults = (*(replace(fault, name=f"f{n}") for n in range(40)), wide, replace(wide, name="again"))
    for view in views(replace(evidence, run=replace(evidence.run, faults=faults))):
        texts = ("a can still reach b", "also affected: far", "38 more faults")
        assert [view.count(text) for text in texts] == [1, 1, 1]


def test_the_deciding_vm_hides_no_service_and_no_cause_with_its_name():
    evidence = failed()
    vm = answer_of(evidence).account.name
    service = account(vm, 60, ("order", vm, 30), kind=AccountKind.SERVICE)
    run = replace(evidence.run, accounts=(service, *evidence.run.accounts))
    findings = (*evidence.verdict.findings, Finding(at_most(1), Judgement.FAIL, "30s.", 30))
    verdict = replace(evidence.verdict, findings=findings)
    text = answer_of(replace(evidence, run=run, verdict=verdict)).text()
    assert f"also down: {vm} 30s" in text
    assert "30s. Why: " in text


def test_a_notice_of_some_seeds_appears_once():
    outcomes = [passed_seed(seed) for seed in (1, 2, 3)]
    noticed = replace(outcomes[0].answer, notices=(Remark("spared", "a link"),))
    outcomes[1:] = [replace(each, answer=noticed) for each in outcomes[1:]]
    assert [it for it in seed_lines(outcomes) if "spared" in it] == ["  seed 2: spared: a link"]


@pytest.mark.parametrize(
    ("kind", "memory", "notices"),
    [
        ("host_crash", "8GiB", []),
        ("host_crash", "40GiB", ["overfilled: memory on h"]),
        ("host_hang", "8GiB", ["also affected: h2"]),
    ],
)
def test_a_run_names_overfilled_and_further_hosts(kind, memory, notices, tmp_path):
    keys = {
        "hosts_per_process": 2,
        "clusters": [{"name": "c", "memory_overcommit": {"ratio": 1, "restart_ratio": 3}}],
        "vms": [DB | {"count": 3, "memory": memory, "boot": "1s"}],
    }
    experiment = {
        "question": "Is it quick?",
        "datacenter": written(tmp_path, keys),
        "duration": "20s",
        "faults": [{"kind": kind, "at": "2s", "targets": "h1"}],
        "expectations": ["rto_s <= 1s"],
    }
    (tmp_path / "crash.yaml").write_text(json.dumps(experiment))
    for view in views(carry_out(load(str(tmp_path / "crash.yaml")), control=NO_CONTROL)):
        assert "fencing of h" in view
        assert [
            it for it in ("overfilled: memory on h", "also affected: h2") if it in view
        ] == notices
