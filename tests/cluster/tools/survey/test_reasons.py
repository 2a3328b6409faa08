"""Reasons name the remedy, from what became of the VMs of a service."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.assumptions import assumptions_of
from cluster.tools.survey.failures import Failure, failures_of
from cluster.tools.survey.harm import FIRST_S, Case, Harm, Result
from cluster.tools.survey.outlook import Outlook
from cluster.tools.survey.reasons import LATE_S, Reasons
from cluster.tools.survey.remedies import REMEDIES, remedy_for
from cluster.tools.survey.services import Basis
from cluster.tools.survey.sorts import Reason, Sort
from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec
from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.spec import Datacenter, Manager

PLACEMENT = {"db": "h1", "web-1": "h2", "web-2": "h2", "batch": "h1"}
NO_MEMORY = "no host of cluster default fits: 2 lack memory (at most 1 GiB free, 4 GiB needed)"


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
    group: str,
    *failures: str,
    waits: str = "",
    recoveries: Iterable[ObservedFailover] = (),
) -> Reason:
    """Return why ``service`` is down until the repair of ``failures``, because of ``group``."""
    known: dict[str, Failure] = {
        str(each): each for each in failures_of(datacenter, datacenter.services)
    }
    case = Case(tuple((FIRST_S, known[each]) for each in failures), 60.0)
    harm = Harm(60.0, 1.0, reason=group, waits_for=group)
    vms = {"data": ["db"], "shop": ["db"], "web": ["web-1", "web-2"]}[service]
    result = Result(
        case,
        {service: harm, "data": Harm(60.0, 1.0, reason="all db", waits_for="all db")},
        tuple(recoveries),
        frozenset(vms),
        {vm: waits for vm in vms if waits},
    )
    return Reasons(datacenter, Outlook(datacenter), PLACEMENT).of(result, service)


def test_an_array_that_loses_both_nodes(datacenter: Datacenter) -> None:
    paired = replace(datacenter, arrays=(replace(datacenter.arrays[0], standby=True),))
    tried = [str(each) for each in failures_of(paired, ()) if "array" in each.part.role]
    assert tried == ["array node san-1-a dies", "array node san-1-b dies"]
    found = reason(paired, "data", "all db", *tried)
    assert (found.sort, found.about) == (Sort.ARRAY, "san-1")
    assert found.text == "db waits for array san-1, which has lost both nodes"


def test_a_host_without_another_one_for_its_vm(datacenter: Datacenter) -> None:
    waits = "no host of cluster default fits: 1 is faulty, 2 may not run it (it is pinned to h1)"
    found = reason(datacenter, "data", "all db", "host h1 dies", waits=waits)
    assert (found.sort, found.about) == (Sort.NO_HOST, "all db")
    assert found.text == "no other host may run db: 2 may not run it (it is pinned to h1)"


def test_no_room_since_a_vm_with_a_higher_priority_took_it(datacenter: Datacenter) -> None:
    taken = [failover("batch", "h3", lasts_s=15.0)]
    args = datacenter, "data", "all db", "host h1 dies"
    assert reason(*args, waits=NO_MEMORY).sort is Sort.NO_ROOM
    assert reason(*args, waits=NO_MEMORY, recoveries=taken).sort is Sort.PRIORITY


def test_vms_that_replace_each_other_on_one_host(datacenter: Datacenter) -> None:
    found = reason(datacenter, "web", "any web-*", "host h2 dies", waits=NO_MEMORY)
    assert found.sort is Sort.TOGETHER
    assert found.text.startswith(
        "all VMs of web-* are on host h2; no other host has room for web-1"
    )


def test_a_vm_that_nobody_reaches_where_it_was_restarted(datacenter: Datacenter) -> None:
    again = [failover("db", "h3", lasts_s=15.0)]
    args = datacenter, "data", "all db", "host h1 dies"
    assert reason(*args, recoveries=again).sort is Sort.UNREACHABLE
    # Its new host died as well, and nothing restarts it.
    second = reason(*args, "rack r2 loses power", "VRM dies", recoveries=again)
    assert second.sort is Sort.NO_VRM


@pytest.mark.parametrize(
    ("failure", "sort"),
    [
        ("array san-1 dies", Sort.ARRAY),
        ("datastore ds-1 is full", Sort.ARRAY),
        ("host h1 is isolated", Sort.ISOLATION),
        ("host h1 loses storage", Sort.STORAGE_FAULT),
        ("uplink h1.eth0 fails", Sort.UPLINK),
        ("VM db gets a wrong VLAN", Sort.ALONE),
    ],
)
def test_what_a_vm_stands_on(datacenter: Datacenter, failure: str, sort: Sort) -> None:
    assert reason(datacenter, "data", "all db", failure).sort is sort


def test_a_service_is_down_for_the_reason_of_the_one_that_it_needs(datacenter: Datacenter) -> None:
    found = reason(datacenter, "shop", "service data", "array san-1 dies")
    assert found.sort is Sort.ARRAY
    assert found.text.startswith("needs data: db waits for array san-1")


@pytest.mark.parametrize(
    ("kind", "least", "words"),
    [
        (GroupKind.ANY, 1, "all VMs of vms are in rack r1, and have to restart"),
        (GroupKind.PRIMARY, 1, "all VMs of vms are in rack r1, and have to restart"),
        (GroupKind.MAJORITY, 2, "db waits 20 s for its turn"),
        (GroupKind.ALL, 3, "web-1 waits 40 s for its turn"),
    ],
)
def test_the_vm_whose_return_ends_the_outage_is_explained(
    datacenter: Datacenter, kind: GroupKind, least: int, words: str
) -> None:
    queued_s = {"web-1": 40.0, "web-2": 0.0, "db": 20.0}
    group = ServiceGroup(kind, "vms", tuple(queued_s), least)
    datacenter = replace(datacenter, services=(ServiceSpec("shop", (group,)),))
    [rack] = (each for each in failures_of(datacenter, ()) if str(each.part) == "rack r1")
    recoveries = tuple(
        replace(failover(vm, "h3", lasts_s=5.0), phases=(("queue", seconds), ("boot", 5.0)))
        for vm, seconds in queued_s.items()
    )
    result = Result(Case.of(rack, 60.0), {"shop": Harm(10.0, reason=str(group))}, recoveries)
    assert words in Reasons(datacenter, Outlook(datacenter), PLACEMENT).of(result, "shop").text


@pytest.mark.parametrize("failure", ["host h1 is isolated", "host h1 loses storage"])
@pytest.mark.parametrize("change", [{"pinned_to": "h1"}, {"ha": False}])
def test_no_response_of_the_cluster_alone_is_blamed_for_a_vm_that_cannot_leave(
    datacenter: Datacenter, failure: str, change: dict
) -> None:
    db, *others = datacenter.vms
    bound = replace(datacenter, vms=(replace(db, spec=replace(db.spec, **change)), *others))
    found = reason(bound, "data", "all db", failure)
    assert (found.sort is Sort.NO_HOST, found.needs_ha) == ("pinned_to" in change, "ha" in change)


def test_each_known_sort_of_weakness_has_a_remedy() -> None:
    assert set(Sort) - set(REMEDIES) == {Sort.OTHER}


@pytest.mark.parametrize(
    ("before_s", "sort"),
    [(LATE_S + 0.1, Sort.UNREACHABLE), *((it, Sort.NO_ROOM) for it in (LATE_S - 0.1, 1.4, -5.0))],
)
def test_no_network_is_blamed_for_a_vm_that_got_room_late(
    datacenter: Datacenter, before_s: float, sort: Sort
) -> None:
    phases = ("place", 50.0 - before_s), ("boot", 10.0)
    late = [replace(failover("db", "h3", lasts_s=0.0), phases=phases)]
    found = reason(datacenter, "data", "all db", "host h1 dies", waits=NO_MEMORY, recoveries=late)
    assert found.sort is sort
    assert ("until a host has room" in found.text) == (sort is Sort.NO_ROOM)


def test_no_network_is_blamed_without_evidence(datacenter: Datacenter) -> None:
    args = "data", "all db", "host h1 dies"
    near, far = ([failover("db", host, lasts_s=15.0)] for host in ("h2", "h3"))
    assert reason(datacenter, *args, "array san-1 dies", recoveries=far).sort is Sort.ARRAY
    assert reason(datacenter, *args, recoveries=near).sort is Sort.OTHER
    assert reason(replace(datacenter, network=None), *args, recoveries=far).sort is Sort.OTHER


def test_the_vrm_is_not_blamed_for_a_vm_that_needs_no_restart(datacenter: Datacenter) -> None:
    assert reason(datacenter, "data", "all db", "VRM dies", "host h3 dies").sort is Sort.OTHER


def test_no_rack_is_blamed_for_vms_that_wait_for_their_array(datacenter: Datacenter) -> None:
    found = reason(datacenter, "web", "any web-*", "rack r1 loses power", "array san-1 dies")
    assert (found.sort, found.text) == (Sort.ONE_ARRAY, "all VMs of web-* are on array san-1")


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
    assumed = " ".join(assumptions_of(datacenter, Basis.FILE, ()))
    assert "switch core connects them; networks.physical_switches" in assumed
    without = assumptions_of(replace(datacenter, network=None), Basis.FILE, ())
    assert "switch" not in " ".join(without)


@pytest.mark.parametrize(("switch", "helps"), [("core", False), ("r1", True)])
def test_a_second_switch_is_advised_only_where_it_helps(datacenter, switch, helps) -> None:
    remedy = remedy_for(Reason(Sort.SWITCH, switch, ""), datacenter)
    assert (remedy == REMEDIES[Sort.SWITCH]) == helps
