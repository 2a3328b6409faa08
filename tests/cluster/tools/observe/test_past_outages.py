"""Dashboards of replayed runs show past outages, also short ones and power cuts."""

import shutil
from dataclasses import replace

import pytest

from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs.changes import SentRequest
from cluster.telemetry.metrics.discovery import SCRAPE_S
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.availability.cold_starts import HOSTS, estate, vm
from tests.support.monitoring.replays import recorded, replayed

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus")

VMS = (vm("app", 5), vm("other", 5, "h2"), vm("spare", 5, "h3"))
STOP_SPARE = SentRequest(
    10.0, "/fusion.v1.Vrm/StopVm", vrm_pb2.VmOrder(request_id="stop", vm="spare")
)
NETWORKS = {"port_groups": [{"name": "office", "vlan": 10}]}
WITH_SERVICE = estate("none", *VMS, hosts=[HOSTS | {"boot": "5s"}], networks=NETWORKS)

#: It begins and ends between two scrapes.
SHORT_HANG = Fault(FaultKind.HOST_HANG, 30.6, 3.0, ("h1",))
POWER_CUT = Fault(FaultKind.SITE_LOSS, 60.0, 60.0, ("lab",))
HEALTHY_S, IN_THE_CUT_S, END_S = 25, 110, 200


@pytest.fixture(scope="module")
def replay(tmp_path_factory):
    folder = tmp_path_factory.mktemp("first-screens")
    recorded(folder, WITH_SERVICE, END_S + 1.0, SHORT_HANG, POWER_CUT, orders=[STOP_SPARE])
    with replayed(folder, "run") as shown:
        yield shown


def test_a_power_cut_takes_every_line_to_zero_and_back(replay):
    lines = replay.dashboard("datacenter", END_S).lines("Availability")
    assert lines.keys() == {"service shop", "client requests", "VMs"}
    for name, line in lines.items():
        course = [line[at_s] for at_s in (HEALTHY_S, IN_THE_CUT_S, END_S)]
        assert course == pytest.approx([1, 0, 1]), name


def test_a_power_cut_is_shown_in_a_range_that_has_no_metrics_of_the_vrm(replay):
    whole = replay.dashboard("datacenter", IN_THE_CUT_S, datacenter=["lab"])
    lines = replace(whole, from_s=whole.to_s - 10).lines("Availability")
    assert [lines[name][10] for name in ("service shop", "VMs")] == pytest.approx([0, 0])


def area_and_downtime_s(shown):
    """Return the area above the line of the service, and its downtime in the table."""
    (shop,) = shown.rows("Services and objectives")
    shares = shown.lines("Availability")["service shop"].values()
    return sum(SCRAPE_S * (1 - share) for share in shares), shop["downtime"]


def test_an_outage_between_two_scrapes_is_a_dip_with_the_area_of_its_downtime(replay):
    shown = replay.dashboard("datacenter", 55)
    over = {"start": shown.from_s, "end": shown.to_s, "step": SCRAPE_S}
    assert replay.prometheus.numbers("fusion_service_up < 1", **over) == 0
    area_s, downtime_s = area_and_downtime_s(shown)
    assert area_s == pytest.approx(downtime_s, abs=0.1)
    assert area_s > 2


def test_flapping_is_shown_with_the_area_of_its_downtime(tmp_path):
    hangs = [replace(SHORT_HANG, at_s=at_s) for at_s in (23.0, 33.0, 43.0)]  # across scrapes
    recorded(tmp_path, WITH_SERVICE, 61.0, *hangs)
    with replayed(tmp_path, "run") as replay:
        area_s, downtime_s = area_and_downtime_s(replay.dashboard("datacenter", 60))
    assert area_s == pytest.approx(downtime_s, abs=0.5)
    assert area_s > 6


def test_a_vm_shows_only_its_own_outages(replay):
    def lowest(name, until_s):
        (line,) = replay.dashboard("vm", until_s, vm=[name]).lines("Availability").values()
        return min(line.values())

    assert lowest("app", 55) < lowest("other", 55) == 1
    assert lowest("other", END_S) == pytest.approx(0)


def states_at(shown, title, at_s):
    """Return the state of each row of a timeline that has one at ``at_s``."""
    (mapping,) = shown.panel(title)["fieldConfig"]["defaults"]["mappings"]
    return {
        name: mapping["options"][f"{line[at_s]:.0f}"]["text"]
        for name, line in shown.lines(title).items()
        if at_s in line
    }


@pytest.mark.parametrize(
    ("dashboard", "title", "healthy", "in_the_cut"),
    [
        ("availability", "Management and quorum", {}, {"the VRM is not responding": "yes"}),
        ("host", "State", {"h1": "normal"}, {"h1": "no metrics"}),
        (
            "datacenter",
            "Host states",
            dict.fromkeys(("h1", "h2", "h3"), "normal"),
            dict.fromkeys(("h1", "h2", "h3"), "no metrics"),
        ),
    ],
)
def test_timelines_show_a_power_cut(replay, dashboard, title, healthy, in_the_cut):
    shown = replay.dashboard(dashboard, END_S)
    course = [states_at(shown, title, at_s) for at_s in (HEALTHY_S, IN_THE_CUT_S, END_S)]
    assert course == [healthy, in_the_cut, healthy]


@pytest.mark.parametrize(
    ("dashboard", "title"),
    [
        ("balancing", "Unbalanced clusters"),
        ("network", "Failed uplinks"),
        ("network", "Hosts out of sync"),
    ],
)
def test_counts_of_problems_have_no_value_without_evidence(replay, dashboard, title):
    def values(at_s):
        lines = replay.dashboard(dashboard, at_s).lines(title)
        return [value for line in lines.values() for value in line.values()]

    assert (values(HEALTHY_S), values(IN_THE_CUT_S)) == ([0], [])


def test_states_are_unknown_and_not_healthy_while_only_the_vrm_is_down(tmp_path):
    recorded(tmp_path, estate("none", *VMS), 61.0, Fault(FaultKind.VRM_CRASH, 40.0, 90.0, ("vrm",)))
    with replayed(tmp_path, "run") as replay:
        shown = replay.dashboard("datacenter", 60)
        for title in ("Host states", "Survives a host loss"):
            assert set(states_at(shown, title, 60).values()) == {"unknown (no VRM)"}, title
        lines = shown.lines("Availability")
    assert {name for name, line in lines.items() if 60 in line} == {"client requests"}


def test_without_services_and_clients_it_has_the_share_of_the_vms_that_should_run(tmp_path):
    content = estate("vsphere", *VMS) | {"services": []}
    crash = Fault(FaultKind.HOST_CRASH, 20.0, 900.0, ("h1",))
    recorded(tmp_path, content, 61.0, crash, orders=[STOP_SPARE])
    with replayed(tmp_path, "run") as replay:
        lines = replay.dashboard("datacenter", 60).lines("Availability")
    assert lines.keys() == {"VMs"}
    assert (lines["VMs"][15], min(lines["VMs"].values())) == pytest.approx((1, 0.5))
