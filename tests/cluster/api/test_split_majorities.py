"""Faults that cut the members of a majority off from each other, but not from their clients."""

import pytest

from cluster import Datacenter
from tests.support.library_tour import HOST, VM

UNMEASURED = "the quorum of store, api is not measured"


def simulate(**group):
    members = {"name": "etcd-{}", "count": 3, "initial_host": ["h1", "h2", "h3"], **VM}
    return Datacenter.simulate(
        {
            "hosts": [{"name": "h{}", "count": 4, **HOST}],
            "vms": [members],
            "services": [
                {"name": "store", "needs": [{"majority": "etcd-*", **group}]},
                {"name": "api", "needs": [{"service": "store"}]},
                {"name": "any", "needs": [{"any": "etcd-*"}]},
            ],
        }
    )


@pytest.mark.parametrize("second", [("partition", {"peers": "h3"}), ("host_crash", {})])
def test_the_fault_that_leaves_no_majority_together_warns(second):
    kind, options = second
    with simulate() as dc:
        assert dc.fault("partition", "h1", peers=["h2", "h3"]).acting  # without a warning
        with pytest.warns(RuntimeWarning, match=UNMEASURED):
            dc.fault(kind, "h2", **options)


@pytest.mark.parametrize(
    "options",
    [
        {"peers": "h4"},
        {"peers": ["h2", "h3"], "planes": "migration"},
        {"peers": ["h2", "h3", "gateway"]},
    ],
)
def test_cuts_that_spare_the_members_or_reach_the_clients_are_measured(options):
    with simulate(takeover="2s") as dc:
        assert dc.fault("partition", "h1", **options).acting  # without a warning


def test_losses_add_up():
    with simulate(takeover="2s") as dc:
        dc.fault("lossy_link", "h1", peers="h2", loss="9%")
        with pytest.warns(RuntimeWarning, match=UNMEASURED):
            dc.fault("lossy_link", "h1", peers="h2", loss="1%")


def test_a_stopped_member_leaves_no_majority_to_spare():
    with simulate() as dc:
        dc.vms["etcd-3"].stop()
        dc.fault("partition", "h1", peers="h4").heal()
        with pytest.warns(RuntimeWarning, match=UNMEASURED):
            dc.fault("partition", "h1", peers="h2")


def test_members_may_be_anywhere_without_the_vrm():
    with simulate() as dc:
        dc.fault("vrm_crash")
        with pytest.warns(RuntimeWarning, match=UNMEASURED):
            dc.fault("partition", "h1", peers="h4")


@pytest.mark.parametrize(("peer", "is_noted"), [("h2", True), ("h4", False)])
def test_a_forecast_names_the_quorum_that_it_cannot_judge(peer, is_noted):
    with simulate(takeover="2s") as dc:
        notes = dc.forecast("partition", "h1", peers=peer, duration="5s").notes
    assert any(UNMEASURED in each for each in notes) == is_noted


def test_the_list_of_faults_warns_until_the_other_cut_is_healed():
    with simulate() as dc:
        first = dc.fault("partition", "h1", peers=["h2", "h3"])
        with pytest.warns(RuntimeWarning, match=UNMEASURED):
            dc.fault("partition", "h2", peers="h3")
        assert [UNMEASURED in each.detail for each in dc.faults] == [False, True]
        first.heal()
        assert [UNMEASURED in each.detail for each in dc.faults] == [False]
