"""The rules of splits: sides of pools, ends of faults, and the links that a fault spares."""

from dataclasses import replace
from itertools import combinations
from unittest import mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.chaos.faults.management import affects_management, leaves_node_up
from fusion.chaos.faults.reach import RunningVm, reach, taken_from_pools
from fusion.chaos.faults.spans import FaultSpan
from fusion.chaos.splits.lanes import Lane, Lanes
from fusion.chaos.splits.reachability import Reachability
from fusion.chaos.splits.sides import largest_side
from fusion.chaos.splits.unexpected_reach import intact_links
from fusion.programs.disk_faults import impaired_paths
from tests.support.availability.splits import (
    ARRAY_PAIR,
    VRM_PAIR,
    between,
    fault_of,
    lab,
    pool,
    spec_of,
)

CEPH = spec_of(lab(pool()))
PAIRS = spec_of(lab(ARRAY_PAIR | VRM_PAIR))
HOSTS = "abcdefg"


def links(datacenter, *written, now_s=0.0, **state):
    return Reachability(datacenter, [fault_of(datacenter, it) for it in written], now_s, **state)


def in_racks(keys, *racks):
    size = {"cores": 8, "memory": "64GiB"}
    hosts = [{"name": f"h{n}", "rack": rack, **size} for n, rack in enumerate(racks, 1)]
    return lab(keys) | {"hosts": hosts}


@given(
    st.sets(st.sampled_from(list(combinations(HOSTS, 2)))),
    st.dictionaries(st.sampled_from(HOSTS), st.sampled_from("wxyz")),
    st.integers(1, 3),
)
def test_the_search_finds_the_side_that_trying_all_finds(cuts, vote_of, votes):
    def can_serve(side):
        has_votes = len({vote_of[host] for host in side if host in vote_of}) >= votes
        return has_votes and cuts.isdisjoint(combinations(side, 2))

    cut_from = {one: {it for it in HOSTS if {(one, it), (it, one)} & cuts} for one in HOSTS}
    largest_first = (side for size in range(7, 0, -1) for side in combinations(HOSTS, size))
    assert largest_side(cut_from, vote_of, votes) == next(filter(can_serve, largest_first), ())


def test_the_search_does_not_try_all_sides_of_many_single_cuts():
    hosts = [str(number) for number in range(120)]
    cut_from = {host: {hosts[place - 60]} for place, host in enumerate(hosts)}
    assert largest_side(cut_from, {host: host for host in hosts}, 3) == tuple(hosts[:60])


@pytest.mark.parametrize(
    ("file", "fault", "absent", "side"),
    [
        (lab(pool()), between("h1 / h2"), "", "h1 h3"),
        (lab(pool()), between("h1 / h2"), "h1", "h2 h3"),
        (lab(pool()), between("h1 / h2"), "h3", ""),
        (lab(pool()), between("h1 / h2", "lossy_link", loss="50%"), "", "h1 h3"),
        (lab(pool()), between("h1 / h2", "lossy_link", loss="49%"), "", "h1 h2 h3"),
        (lab(pool()), between("h1 / tank h2"), "", "h2 h3"),
        (lab(pool(), 6), between("h1 h2 / h[3-6]"), "", "h1 h2"),
        (lab(pool("vsan") | {"hosts_per_process": 2}, 4), between("h* / h*"), "", "h1 h2"),
        (lab(pool("vsan"), 5), between("h1 h2 / h[3-5]"), "", "h3 h4 h5"),
        (lab(pool("vsan")), between("h* / h*"), "", ""),
        (lab(pool("vsan"), 2), between("h2 / h1"), "", "h1"),
        (in_racks(pool("vsan", domain="rack"), *"aaabc"), between("h4 h5 / h[1-3]"), "", "h4 h5"),
    ],
)
def test_the_side_that_serves_a_pool(file, fault, absent, side):
    found = links(spec_of(file), fault, absent_hosts=set(absent.split()))
    assert found.pools["tank"].side == tuple(side.split())


def test_a_large_pool_asks_for_few_lanes_of_each_host():
    large = spec_of(lab(pool(), 200, vms=[1]))
    with mock.patch.object(Lanes, "between", autospec=True, side_effect=Lanes.between) as asked:
        found = links(large, between("h2 / h*"), between("h* / h*", "slow_link", latency=1))
        assert found.lanes("storage").between("h9", "tank").latency_s == 1
    assert asked.call_count < 20 * 200


def test_another_host_votes_in_place_of_a_removed_monitor():
    five = spec_of(lab(pool(), 5))
    without_first = replace(five, hosts=five.hosts[1:])
    assert links(without_first, between("h2 h5 / h3 h4")).pools["tank"].side == ("h3", "h4")


@pytest.mark.parametrize(("datacenter", "array"), [(CEPH, "tank"), (PAIRS, "san-1")], ids="ab")
def test_a_link_to_storage_is_the_worst_one_and_not_the_sum(datacenter, array):
    slow = between("h2", "slow_link", latency="1s", loss="25%")
    lane = links(datacenter, slow).lanes("storage").between("h2", array)
    assert lane == Lane("h2", array, latency_s=1, loss=0.25)


def test_each_effect_is_taken_from_the_link_that_is_worst_in_it():
    lanes = links(
        CEPH,
        between("h1 / tank", "slow_link", latency="1s", loss="10%"),
        between("h1 / h2", "slow_link", latency="3s", direction="out"),
        between("h1 / h3", "lossy_link", loss="40%"),
        between("h1 / h3", "bandwidth", bandwidth="1Mbit/s"),
    ).lanes("storage")
    outward, inward = lanes.both_ways("h1", "tank")
    assert (outward.latency_s, outward.loss, outward.bandwidth_bps) == pytest.approx((3, 0.4, 1e6))
    assert inward.latency_s == 1


@pytest.mark.parametrize(("sides", "is_cut"), [("vrm h1 / h2 h3", True), ("vrm h1 / h2", False)])
def test_the_vrm_needs_one_host_of_the_serving_side(sides, is_cut):
    assert links(CEPH, between(sides)).lanes("storage").is_cut("vrm", "tank") == is_cut


@pytest.mark.parametrize(("now_s", "is_cut"), [(1.9, True), (2, False), (5, False), (5.1, True)])
def test_a_flapping_link_splits_a_pool_while_it_is_down(now_s, is_cut):
    found = links(CEPH, between("h1 / h2", "flapping", down=2, up=3), now_s=now_s)
    assert found.lanes("storage").is_cut("h2", "tank") == is_cut


def test_the_changes_of_a_flapping_fault_within_a_period():
    span = FaultSpan(fault_of(CEPH, between("h1", "flapping", down=2, up=3)), 10, ended_s=21)
    assert sorted(span.changes_s(0, 14)) == [10, 12]
    assert sorted(span.changes_s(14, 30)) == pytest.approx([15.1, 17.1, 20.2, 21])


@pytest.mark.parametrize("vrm", ["vrm-1", "vrm-2"])
@pytest.mark.parametrize("array", ["san-1-a", "san-1-b"])
def test_two_pairs_are_apart_while_their_active_nodes_are(vrm, array):
    rooms = between("vrm-1 san-1-a / vrm-2 san-1-b")
    lanes = links(PAIRS, rooms, active_nodes={"vrm": vrm, "san-1": array}).lanes("storage")
    assert lanes.is_cut("vrm", "san-1") == ((vrm == "vrm-1") != (array == "san-1-a"))


@pytest.mark.parametrize(
    ("sides", "is_cut"),
    [
        ("h1", True),
        ("h1 san-1-b", True),
        ("h1 san-1", True),
        ("h1 / *", True),
        ("h1 / h*", False),
        ("h1 / h* vrm arbiter", False),
    ],
)
def test_only_a_fault_towards_all_others_reaches_an_added_host(sides, is_cut):
    grown = replace(PAIRS, hosts=(*PAIRS.hosts, replace(PAIRS.hosts[0], name="new", added=True)))
    lanes = Reachability(grown, [fault_of(PAIRS, between(sides))]).lanes("service")
    assert lanes.is_cut("h1", "new") == is_cut


@pytest.mark.parametrize(
    ("sides", "nodes"),
    [
        ("vrm", ["vrm-1", "vrm-2"]),
        ("vrm-*", ["vrm-1", "vrm-2"]),
        ("h* / vrm-*", ["vrm-1", "vrm-2"]),
        ("vrm-2 / h*", ["vrm-2"]),
        ("vrm-1", []),
        ("vrm-1 / h1 h2", []),
    ],
)
def test_the_nodes_on_which_a_cut_only_takes_management_down(sides, nodes):
    fault = fault_of(PAIRS, between(sides))
    struck = [node for node in ("vrm-1", "vrm-2") if not leaves_node_up(fault, node)]
    assert (struck if affects_management(fault, PAIRS) else []) == nodes


@pytest.mark.parametrize(("pair", "plane"), [("san-1", "storage"), ("vrm", "management")])
def test_a_pair_among_the_targets_stays_with_them(pair, plane):
    lanes = links(PAIRS, between(f"h1 {pair}")).lanes(plane)
    assert [lanes.is_cut(host, pair) for host in ("h1", "h2")] == [False, True]


@pytest.mark.parametrize(("active", "hit"), [("san-1-a", ("v2",)), ("san-1-b", ())])
def test_the_preview_has_the_vms_that_lose_the_active_node(active, hit):
    vms = [RunningVm(f"v{n}", f"h{n}", frozenset({"san-1"})) for n in "12"]
    cut = fault_of(PAIRS, between("san-1-a / h2"))
    assert reach(cut, PAIRS, vms, active_nodes={"san-1": active}).vms == hit


def test_predictions_leave_out_a_host_that_another_fault_has_stopped():
    cut = fault_of(CEPH, between("h1 / h2"))
    assert taken_from_pools(cut, CEPH) == {"tank": ["h2"]}
    assert taken_from_pools(cut, CEPH, [fault_of(CEPH, between("h1", "host_crash"))]) == {}


@pytest.mark.parametrize(
    ("datacenter", "fault", "hosts"),
    [
        (CEPH, between("h1 / h2"), {"h2", None}),
        (CEPH, between("h1 / h2", planes=["management"]), set()),
        (PAIRS, between("h1 / san-1-b"), {"h1"}),
        (PAIRS, between("h1 / h2"), set()),
    ],
)
def test_the_hosts_on_which_real_programs_may_wait_for_their_disks(datacenter, fault, hosts):
    assert {host for host, _ in impaired_paths(fault_of(datacenter, fault), datacenter)} == hosts


def with_cards(*planes):
    nics = [{"name": f"eth{n}", "link": "10Gbit/s", "planes": it} for n, it in enumerate(planes)]
    return lab({"networks": {}}, nics=nics)


@pytest.mark.parametrize(
    ("file", "fault", "words"),
    [
        (lab({}), between("h*"), 'add peers: "*"'),
        (lab({}), between("h*", "slow_link", latency=1), 'add peers: "*"'),
        (lab({}), between("h* / *"), ""),
        (lab({}), between("h* / vrm"), ""),
        (lab({}), between("h1 h2"), ""),
        (lab({}), between("h*", planes=["storage"]), ""),
        (lab({"hosts_per_process": 2}), between("h1"), "h1 can still reach h2"),
        (lab({"hosts_per_process": 2}), between("h1 h2"), ""),
        (in_racks(ARRAY_PAIR, *"aab"), between("h1 h2 / h3"), "reach san-1-a and san-1-b"),
        (in_racks(ARRAY_PAIR, *"aab"), between("h1 h2 / h3 san-1-b"), "reach san-1-a ("),
        (in_racks(ARRAY_PAIR, *"aab"), between("h1 h2 san-1-a / h3 san-1-b"), ""),
        (in_racks(ARRAY_PAIR, *"aab"), between("h1 / h3"), ""),
        (with_cards([]), between("rack-1", "switch_down"), "management and storage traffic"),
        (with_cards(["storage"]), between("rack-1", "switch_down"), "management traffic"),
        (with_cards(["storage"], ["management"]), between("rack-1", "switch_down"), ""),
        (with_cards([], []), between("h1.*", "uplink_down"), "in hosts.nics"),
        (with_cards([], []), between("h1.eth0", "uplink_down"), ""),
        (with_cards([]), between("h1", "host_crash"), ""),
    ],
)
def test_a_fault_that_is_narrower_than_its_words_says_so(file, fault, words):
    datacenter = spec_of(file)
    clause = intact_links(fault_of(datacenter, fault), datacenter)
    assert words in clause
    assert bool(clause) == bool(words)
