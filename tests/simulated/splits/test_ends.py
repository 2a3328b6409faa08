"""The ends of a fault: nodes of the VRM, added hosts, and what the defaults spare."""

import pytest

from cluster import Datacenter
from cluster.cli.chaos.dry_run import plan_lines
from cluster.cli.chaos.summary import lines_of
from cluster.tools.chaos.file import load
from tests.support.availability.splits import VRM_PAIR, between, downtimes, lab, start
from tests.support.experiments.lab_experiments import PROXMOX, VSPHERE, simulate


def test_a_host_loses_the_vrm_with_its_active_node():
    def connected():
        dc.run(15)
        return [host.name for host in dc.hosts if host.state == "normal"]

    with Datacenter.simulate(lab(VRM_PAIR)) as dc:
        start(dc, between("h1 / vrm-1"))
        start(dc, between("h2 / vrm-2"))
        assert connected() == ["h2", "h3"]
        dc.vrm.switch()
        assert connected() == ["h1", "h3"]


@pytest.mark.parametrize("node", ["vrm-1", "san-1-a"])
def test_the_standby_serves_all_when_the_active_node_is_isolated(node):
    with Datacenter.simulate(lab(VRM_PAIR | {"storage": {"standby": True}})) as dc:
        start(dc, between(node))
        dc.run(20)
        dc.vms["v1"].migrate(to="h2")
        assert {host.state for host in dc.hosts} == {"normal"}
        assert max(service.lost_s for service in dc.services) < 5


def test_ha_that_needs_no_manager_goes_on_while_the_active_node_is_cut_from_all_hosts():
    with Datacenter.simulate(lab(VRM_PAIR | VSPHERE)) as dc:
        start(dc, between("vrm-1 / h*"))
        dc.fault("host_crash", "h1")
        dc.run(60)
        assert dc.status().management_down
        assert dc.services["s1"].state == "up"
        dc.vrm.switch()
        assert not dc.status().management_down


def test_an_added_host_is_a_peer_of_a_fault_without_peers():
    with Datacenter.simulate(lab({}, vms=[1])) as dc:
        with start(dc, between("gateway", planes=["service"])):
            dc.hosts.add("h4", like="h1")
            answered = sum(client.answered for client in dc.clients)
            dc.vms["v1"].migrate(to="h4")
            dc.run(10)
            assert sum(client.answered for client in dc.clients) == answered
        dc.run(10)
        assert dc.services["s1"].state == "up"


SWITCHED = PROXMOX | {"networks": {}}
SHARED_CARD = [{"name": "eth0", "link": "10Gbit/s", "planes": ["management", "storage"]}]
ALL_HOSTS = between("h*", planes=["management"])
SWITCH = between("rack-1", "switch_down")

#: The advice of the fault, and the least and the most downtime by 80 s of it.
DEFAULTS = {
    "all hosts": (lab(PROXMOX), ALL_HOSTS, 'peers: "*"', 0, 0),
    "all hosts as advised": (lab(PROXMOX), ALL_HOSTS | {"peers": ["*"]}, "", 124, 134),
    "the switch": (lab(SWITCHED), SWITCH, "planes: [management, storage]", 78, 84),
    "the switch as advised": (lab(SWITCHED, nics=SHARED_CARD), SWITCH, "", 180, 220),
}


@pytest.mark.parametrize(
    ("file", "fault", "advice", "least_s", "most_s"), DEFAULTS.values(), ids=DEFAULTS
)
def test_the_advised_key_makes_proxmox_reset_all_hosts(file, fault, advice, least_s, most_s):
    with Datacenter.simulate(file) as dc:
        with start(dc, fault):
            [listed] = dc.faults
            assert advice in listed.detail if advice else "(to " not in listed.detail
        for lost_s in downtimes(dc, [fault], 80, 150):
            assert least_s <= lost_s <= most_s


@pytest.mark.parametrize("fault", [ALL_HOSTS, SWITCH], ids=["links", "switch"])
def test_result_and_dry_run_name_the_spared_links_once(fault, tmp_path):
    faults = [fault | {"at": 1, "lasts": 2}]
    evidence = simulate(tmp_path, lab({"networks": {}}), faults, 5, expectations=["given_up == 0"])
    loaded = load(str(tmp_path / "x.yaml"))
    [struck] = evidence.run.faults
    for lines in (lines_of(evidence, loaded.datacenter), plan_lines(loaded)):
        assert " ".join(" ".join(lines).split()).count(struck.spared_links) == 1
