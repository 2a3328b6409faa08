"""Hosts that serve their pool through a storage controller VM."""

import pytest

from cluster import Datacenter, InvalidInput
from cluster.files.datacenter.loader import NO_FILE, load
from tests.support.storage.pools import gaps, pool_file

BOOT_S = 40
CVM = {"name": "cvm-{}", "count": 3, "vcpus": 1, "memory": "1GiB", "belongs_to_host": True}


def file_with(cvm=(), top=(), **pool):
    """Return a file whose controllers have their volumes on the pool that they serve."""
    file = pool_file(**{"like": "fusionstorage", "copies": 2} | pool) | dict(top)
    file["vms"].append(CVM | {"boot": BOOT_S} | dict(cvm))
    file["clients"] = [{"vms": "on-h1", "every": "1s"}]
    file["services"] = [{"name": "shop", "needs": [{"all": "on-h1"}]}]
    return file


def launched(*more, **pool):
    return Datacenter.simulate(file_with(*more, **pool))


def missing(dc):
    return dc.datastores["tank"].missing_hosts


def causes(dc):
    return {phase.cause: phase.subject for phase in dc.services["shop"].account().phases}


@pytest.mark.parametrize(
    ("cvm", "pool", "count"),
    [
        ({}, {}, 3),
        ({}, {"controllers": []}, 0),
        ({"name": "agent-{}"}, {}, 0),
        ({"name": "agent-{}"}, {"controllers": "agent-[12]"}, 2),
        ({"name": "store-{}", "memory": "16GiB"}, {}, 3),
        ({"name": "Z-VRA-{}", "memory": "16GiB"}, {}, 0),
    ],
)
def test_controllers_are_recognised_or_named(cvm, pool, count):
    site = load(NO_FILE, replaced=file_with(cvm, **pool))
    assert len(site.pools["tank"].controllers) == count


@pytest.mark.parametrize(
    ("cvm", "pool", "text"),
    [({}, {"controllers": "on-h1"}, "doesn't match"), ({"start": False}, {}, "blocked at launch")],
)
def test_a_file_needs_controllers_that_can_serve(cvm, pool, text):
    with pytest.raises(InvalidInput, match=text):
        load(NO_FILE, replaced=file_with(cvm, **pool))


@pytest.mark.parametrize("skip_quiet", [False, True])
@pytest.mark.parametrize("top", [{}, {"vrm": {"vms": ["on-h2"], "needed_for_ha": False}}])
def test_vms_wait_for_the_controllers_after_a_power_cut(top, skip_quiet):
    with launched({}, top) as dc:
        dc.run(5)
        assert not missing(dc)
        with dc.fault("site_loss"):
            dc.run(10)
        dc.run(BOOT_S - 5, skip_quiet=skip_quiet)
        assert dc.services["shop"].state == "down"
        dc.run(40, skip_quiet=skip_quiet)
        assert (dc.services["shop"].state, missing(dc)) == ("up", [])
        assert causes(dc)["controller-boot"].startswith("cvm-")


@pytest.mark.parametrize("kind", ["guest_crash", "guest_hang"])
def test_the_pool_blocks_without_its_controllers_even_if_the_vrm_is_down(kind):
    with launched({"on_guest_fault": "leave"}) as dc:
        dc.run(5)
        for number in "123":
            dc.fault(kind, f"cvm-{number}")
        with dc.fault("vrm_crash"):
            dc.run(20)
        assert gaps(dc)["on-h1"] > 15
        dc.run(3)
        assert dc.run("1h", skip_quiet=True).skipped_s > 3000
        assert "controllers are down" in str(dc.services["shop"].account())
        for number in "123":
            dc.vms[f"cvm-{number}"].reboot("force", wait=False)
        dc.run(BOOT_S + 15)
        assert (dc.services["shop"].state, missing(dc)) == ("up", [])
        assert "controller-boot" in causes(dc)


def test_a_reboot_between_two_renewals_is_noticed():
    with launched({"boot": "10ms"}) as dc:
        dc.run(5)
        dc.vms["cvm-2"].reboot("force")
        dc.run(15)
        assert dc.events.matching("datastore.stalled")
        assert not missing(dc)


@pytest.mark.parametrize("pool", [{}, {"rebuild_after": "1s", "used": "1MiB"}])
def test_a_rolling_patch_waits_for_each_controller_and_stalls_nothing(pool):
    with launched({"boot": 10, "shutdown": 8}, **pool) as dc:
        dc.run(5)
        dc.hosts.roll_maintenance(["h2", "h3"])
        dc.run(5)
        assert not list(dc.events.matching("datastore.stalled"))
        assert (missing(dc), gaps(dc)["on-h1"] < 2) == ([], True)


def test_a_stopped_controller_stays_missing_in_forecasts_and_saved_states(tmp_path):
    with launched() as dc:
        dc.vms["cvm-2"].stop()
        dc.run(15)
        assert missing(dc) == ["h2"]
        assert "blocked" in str(dc.forecast("guest_crash", "cvm-3"))
        dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as dc:
        dc.run(15)
        assert (dc.services["shop"].state, missing(dc)) == ("up", ["h2"])
        dc.vms["cvm-3"].stop()
        dc.run(5)
        dc.vms["cvm-3"].start()  # from the pool that it has blocked
        dc.run(15)
        assert (dc.services["shop"].state, missing(dc)) == ("up", ["h2"])


def test_a_second_site_without_vms_needs_no_controllers():
    sites = {"second_site": {"name": "far"}, "site_groups": [{"name": "shop", "vms": "on-h1"}]}
    with launched((), sites) as dc:
        dc.run(30)
        dc.sites.groups["shop"].fail_over()
        assert dc.sites.groups["shop"].served_by == "far"
