"""Reasons name the remedy, from what became of the VMs of a service."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.remedies.table import REMEDIES, remedy_for
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import FIRST_S, Case, Harm, TrialResult
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.findings.reasons import QUEUED_S, Reasons
from cluster.tools.survey.yearly.assumptions import assumptions_of
from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.spec import Datacenter, Manager, Quorum

PLACEMENT = {"db": "h1", "web-1": "h2", "web-2": "h2", "batch": "h1"}


@pytest.fixture(scope="module")
def datacenter(tmp_path_factory: pytest.TempPathFactory) -> Datacenter:
    vm = {"vcpus": 1, "mhz": 2000, "memory": "4GiB"}
    tree = {
        "datacenter": "small",
        "hosts": [
            {"name": "h{}", "count": 2, "rack": "r1", "cores": 8, "mhz": 2600, "memory": "32GiB"},
            {"name": "h3", "rack": "r2", "cores": 8, "mhz": 2600, "memory": "32GiB"},
        ],
        "networks": {},
        "vms": [
            {**vm, "name": "db", "restart_priority": "low"},
            {**vm, "name": "web-{}", "count": 2},
            {**vm, "name": "batch", "memory": "8GiB"},
        ],
        "services": [
            {"name": "data", "needs": [{"all": "db"}]},
            {"name": "web", "needs": [{"any": "web-*"}]},
            {"name": "shop", "needs": [{"service": "data"}]},
        ],
    }
    file = tmp_path_factory.mktemp("reasons") / "small.yaml"
    file.write_text(yaml.safe_dump(tree), encoding="utf-8")
    return datacenter_file.load(str(file))


def failover(vm: str, to_host: str, *, lasts_s: float) -> ObservedFailover:
    return ObservedFailover(vm, "h1", to_host, "dead", FIRST_S, (("boot", lasts_s),), "running")


def reason(
    datacenter: Datacenter,
    service: str,
    causes: WaitCause | dict[WaitCause, float],
    *failures: str,
    recoveries: Iterable[ObservedFailover] = (),
) -> Reason:
    """Return why ``service`` is down: for one cause until the repair, or for several with times."""
    known = {str(each): each for each in failures_of(datacenter, datacenter.services)}
    case = Case(tuple((FIRST_S, known[each]) for each in failures), 60.0)
    need, vms = ("any web-*", ("web-1", "web-2")) if service == "web" else ("all db", ("db",))
    via = ("data",) if service == "shop" else ()
    is_stuck = isinstance(causes, WaitCause)
    phases = []
    for cause, lost_s in ({causes: 60.0} if is_stuck else causes).items():
        from_s = phases[-1].to_s if phases else FIRST_S
        wait = Wait(vms[0], cause, "san-1" if cause is WaitCause.NO_STORAGE else vms[0], from_s)
        phases.append(
            Phase(wait=wait, from_s=from_s, to_s=from_s + lost_s, lost_s=lost_s, need=need, via=via)
        )
    account = OutageAccount(AccountKind.SERVICE, service, tuple(phases))
    harms = {service: Harm(account.lost_s, float(is_stuck))}
    result = TrialResult(
        case, harms, tuple(recoveries), frozenset(vms), accounts={service: account}
    )
    return Reasons(datacenter, ImpactModel(datacenter), PLACEMENT).of(result, service)


def test_an_array_that_loses_both_nodes(datacenter: Datacenter) -> None:
    paired = replace(datacenter, arrays=(replace(datacenter.arrays[0], standby=True),))
    tried = [str(each) for each in failures_of(paired, ()) if "array" in each.part.role]
    assert tried == ["array node san-1-a dies", "array node san-1-b dies"]
    found = reason(paired, "data", WaitCause.NO_STORAGE, *tried)
    assert (found.sort, found.about) == (Sort.ARRAY, "san-1")


def test_no_room_since_a_vm_with_a_higher_priority_took_it(datacenter: Datacenter) -> None:
    taken = [failover("batch", "h3", lasts_s=15.0)]
    found = reason(datacenter, "data", WaitCause.NO_ROOM, "host h1 dies", recoveries=taken)
    assert found.sort is Sort.PRIORITY


def test_vms_that_replace_each_other_on_one_host(datacenter: Datacenter) -> None:
    found = reason(datacenter, "web", WaitCause.NO_ROOM, "host h2 dies")
    assert found.sort is Sort.TOGETHER
    assert found.text == "all VMs in web-* are on host h2; no host has room for web-1"


def test_no_rule_is_advised_if_the_other_host_would_lose_its_quorum(datacenter) -> None:
    clusters = tuple(replace(it, quorum=Quorum()) for it in datacenter.clusters)
    again = [failover("web-1", "h1", lasts_s=20.0)]
    args = "web", {WaitCause.FENCING: 20.0}, "host h2 dies"
    for hosts, sort in ((2, Sort.NO_QUORUM), (3, Sort.TOGETHER)):
        site = replace(datacenter.with_hosts(datacenter.hosts[:hosts]), clusters=clusters)
        assert reason(site, *args, recoveries=again).sort is sort


@pytest.mark.parametrize(
    ("group", "sort", "words"),
    [
        ({"least": 1}, Sort.TOGETHER, "keep-apart"),
        ({"least": 2, "vms": ("web-1", "web-2", "db")}, Sort.TOGETHER, "a third failure domain"),
        ({"least": 2}, Sort.SLOW, "add a second VM"),
    ],
)
def test_a_rule_is_advised_only_if_a_spread_survives(datacenter, group, sort, words) -> None:
    data, web, shop = datacenter.services
    web = replace(web, needs=(replace(web.needs[0], **group),))
    site = replace(datacenter, services=(data, web, shop))
    again = [failover("web-1", "h3", lasts_s=20.0)]
    found = reason(site, "web", {WaitCause.FENCING: 20.0}, "rack r1 loses power", recoveries=again)
    assert found.sort is sort
    assert words in remedy_for(found, site)


@pytest.mark.parametrize(
    ("failures", "cause", "sort", "about"),
    [
        ("array san-1 dies", WaitCause.NO_STORAGE, Sort.ARRAY, "san-1"),
        ("datastore ds-1 is full", WaitCause.DATASTORE_FULL, Sort.ARRAY, "san-1"),
        ("host h1 dies", WaitCause.NO_HOST, Sort.NO_HOST, "all db"),
        ("host h1 dies", WaitCause.NO_ROOM, Sort.NO_ROOM, "all db"),
        ("host h1 dies, VRM dies", WaitCause.VRM_DOWN, Sort.NO_VRM, "VRM"),
        ("host h3 dies, VRM dies", WaitCause.NO_ANSWER, Sort.OTHER, "all db"),
        ("host h3 dies, rack r1 loses power", WaitCause.HOST_DOWN, Sort.NONE_LEFT, "default"),
        ("host h1 is isolated", WaitCause.ISOLATED, Sort.ISOLATION, "default"),
        ("host h1 loses storage", WaitCause.NO_STORAGE, Sort.STORAGE_FAULT, "default"),
        ("uplink h1.eth0 fails", WaitCause.NO_NETWORK, Sort.UPLINK, ""),
        ("switch r1 fails", WaitCause.NO_NETWORK, Sort.SWITCH, "r1"),
        ("VM db gets a wrong VLAN", WaitCause.NO_NETWORK, Sort.ALONE, ""),
    ],
)
def test_a_sort_follows_from_cause_and_place(datacenter, failures, cause, sort, about) -> None:
    found = reason(datacenter, "data", cause, *failures.split(", "))
    assert (found.sort, found.about) == (sort, about)


def test_a_service_is_down_for_the_reason_of_the_one_that_it_needs(datacenter: Datacenter) -> None:
    found = reason(datacenter, "shop", WaitCause.NO_STORAGE, "array san-1 dies")
    assert (found.sort, found.text) == (Sort.ARRAY, "needs data: storage san-1 not responding")


@pytest.mark.parametrize(
    ("queued_s", "sort"), [(QUEUED_S - 0.1, Sort.TOGETHER), (QUEUED_S, Sort.QUEUE)]
)
def test_a_long_wait_before_a_restart_decides_the_sort(datacenter, queued_s, sort) -> None:
    causes = {WaitCause.QUEUE: queued_s, WaitCause.GUEST_BOOT: 10.0}
    again = [failover("web-1", "h3", lasts_s=40.0)]
    found = reason(datacenter, "web", causes, "rack r1 loses power", recoveries=again)
    assert found.sort is sort
    assert found.text.endswith("10s web-1 queued behind other restarts, 10s booting web-1")


@pytest.mark.parametrize(
    ("cause", "failure"),
    [(WaitCause.ISOLATED, "host h1 is isolated"), (WaitCause.NO_STORAGE, "host h1 loses storage")],
)
@pytest.mark.parametrize("change", [{"pinned_to": "h1"}, {"ha": False}])
def test_no_response_of_the_cluster_alone_is_blamed_for_a_vm_that_cannot_leave(
    datacenter: Datacenter, cause: WaitCause, failure: str, change: dict
) -> None:
    db, *others = datacenter.vms
    bound = replace(datacenter, vms=(replace(db, spec=replace(db.spec, **change)), *others))
    found = reason(bound, "data", cause, failure)
    assert (found.sort is Sort.NO_HOST, found.needs_ha) == ("pinned_to" in change, "ha" in change)


def test_each_known_sort_of_weakness_has_a_remedy() -> None:
    assert {sort for sort in Sort if not REMEDIES[sort].advice} == {Sort.OTHER}


@pytest.mark.parametrize("cause", WaitCause)
def test_each_cause_is_told_in_the_words_of_accounts(
    datacenter: Datacenter, cause: WaitCause
) -> None:
    for causes in (cause, {cause: 20.0}):
        found = reason(datacenter, "data", causes, "host h1 dies")
        assert cause.spec.words.format("db", vm="db") in found.text.replace("san-1", "db")
        assert bool(remedy_for(found, datacenter)) == (found.sort is not Sort.OTHER)


def test_no_network_is_blamed_without_evidence(datacenter: Datacenter) -> None:
    args = "data", WaitCause.NO_ANSWER, "host h1 dies"
    near, far = ([failover("db", host, lasts_s=15.0)] for host in ("h2", "h3"))
    assert reason(datacenter, *args, recoveries=far).sort is Sort.UNREACHABLE
    assert reason(datacenter, *args, recoveries=near).sort is Sort.OTHER
    assert reason(replace(datacenter, network=None), *args, recoveries=far).sort is Sort.OTHER


def test_no_rack_is_blamed_for_vms_that_wait_for_their_array(datacenter: Datacenter) -> None:
    found = reason(
        datacenter, "web", WaitCause.NO_STORAGE, "rack r1 loses power", "array san-1 dies"
    )
    assert found.sort is Sort.ONE_ARRAY
    assert found.text.startswith("all VMs in web-* are on array san-1;")


@pytest.mark.parametrize(
    ("keys", "is_advised"),
    [
        ({}, True),
        ({"platform": "fusioncompute"}, True),
        ({"standby_vrm": True}, False),
        ({"manager": Manager(vms=("batch",))}, False),
    ],
)
def test_a_standby_vrm_is_advised_where_one_can_be_added(datacenter, keys, is_advised) -> None:
    remedy = remedy_for(Reason(Sort.NO_VRM, "VRM", ""), replace(datacenter, **keys))
    assert ("vrm: {standby: true}" in remedy) == is_advised


def test_switches_that_the_file_does_not_name_are_assumptions(datacenter) -> None:
    assumed = " ".join(assumptions_of(datacenter, Basis.FILE, (), ()))
    assert "switch core connects them; set networks.physical_switches" in assumed
    without = assumptions_of(replace(datacenter, network=None), Basis.FILE, (), ())
    assert "switch" not in " ".join(without)


@pytest.mark.parametrize("switch", ["core", "r1"])
def test_a_second_switch_is_advised_for_each_switch(datacenter, switch) -> None:
    assert remedy_for(Reason(Sort.SWITCH, switch, ""), datacenter) == REMEDIES[Sort.SWITCH].advice
