"""A file without timers gives the answers of a real datacenter."""

import pytest

from cluster import Datacenter
from fusion.chaos.experiment.evidence import Judgement
from fusion.units import GIB
from tests.support.experiments.lab_experiments import fault, simulate

pytestmark = pytest.mark.real_defaults

HOSTS = {"name": "h{}", "count": 3, "cores": 16, "memory": "256GiB"}
DB = {"name": "db", "vcpus": 4, "memory": "16GiB", "initial_host": "h1"}
PLAIN = {"hosts": [HOSTS], "vms": [DB]}
PAIR = {"vms": [DB | {"name": "db-{}", "count": 2, "initial_host": ["h1", "h2"]}]}


def orders(**group):
    return PAIR | {"services": [{"name": "orders", "needs": [group]}]}


def assumed(evidence):
    return " | ".join(it.text for it in evidence.caveats if it.label == "assumed")


def array_with(**keys):
    return {"storage": {"arrays": [{"datastores": [{"name": "ds", "capacity": "1TiB"}]} | keys]}}


HOST_DIES, ARRAY_REBOOTS = fault("host_crash", 5), fault("array_crash", 5, "san-1", lasts=20)
CUT = fault("site_loss", 5, "lab", lasts=20)
QUICK_HOSTS = {"hosts": [HOSTS | {"boot": 0}]}

#: Changes of the plain file, its faults, the subject, and the range of its downtime.
OUTAGES = {
    "host failure": ({}, [HOST_DIES], "db", 115, 125),
    "demo timers": ({"platform": "none"}, [HOST_DIES], "db", 15, 21),
    "power cut": ({}, [CUT], "db", 380, 450),
    "power cut, array alone": (QUICK_HOSTS, [CUT], "db", 380, 450),
    "crash during that boot": (QUICK_HOSTS, [CUT, ARRAY_REBOOTS | {"at": 60}], "db", 440, 510),
    "array crash": ({}, [ARRAY_REBOOTS], "db", 19, 25),
    "array crash, stated boot": (array_with(boot=30), [ARRAY_REBOOTS], "db", 49, 55),
    "primary": (orders(primary="db-*"), [HOST_DIES], "orders", 29, 31),
    "primary, turned off": (orders(primary="db-*", takeover="0s"), [HOST_DIES], "orders", 0, 0),
}


@pytest.mark.parametrize("name", OUTAGES)
def test_an_outage_lasts_as_long_as_a_real_one(tmp_path, name):
    keys, faults, subject, least_s, most_s = OUTAGES[name]
    limit = [f"downtime_s of {subject} <= 1h"]
    evidence = simulate(tmp_path, PLAIN | keys, faults, most_s + 30, expectations=limit)
    assert least_s <= evidence.verdict.findings[0].value <= most_s


@pytest.mark.parametrize(("platform", "returns"), [("vsphere", False), ("fusioncompute", True)])
def test_only_a_guest_on_vsphere_times_out_without_disks(platform, returns):
    with Datacenter.simulate(PLAIN | {"platform": platform}) as dc:
        with dc.fault("array_hang", "san-1"):
            dc.run("4m")
        dc.run("20s")
        assert (not dc.vms["db"].show().guest_fault) is returns


def test_a_crashed_guest_stays_down(tmp_path):
    limit = ["downtime_s of db <= 2m"]
    evidence = simulate(tmp_path, PLAIN, [fault("guest_crash", 5, "db")], 130, expectations=limit)
    assert evidence.verdict.judgement is Judgement.FAIL


def test_an_ft_takeover_does_not_wait_for_the_lease(tmp_path):
    protected = PLAIN | {"vms": [DB | {"fault_tolerance": True}]}
    evidence = simulate(tmp_path, protected, [HOST_DIES], 20, expectations=["downtime_s <= 1s"])
    assert evidence.verdict.findings[0].judgement is Judgement.PASS


def test_an_answer_names_the_assumed_takeover_that_could_reverse_it(tmp_path):
    keys, limit = PLAIN | orders(primary="db-*"), ["downtime_s of orders <= 40s"]
    keys["services"] += [{"name": "reports", "needs": [{"any": "db-*"}]}]
    evidence = simulate(tmp_path, keys, [HOST_DIES], 50, expectations=limit)
    assert assumed(evidence).startswith("services.needs.takeover 30s; 10")


def migrate(tmp_path, keys, limit="1h"):
    moved = {"orders": [{"at": 1, "migrate": "db"}], "expectations": [f"orders_s <= {limit}"]}
    return simulate(tmp_path, PLAIN | {"platform": "vsphere"} | keys, [], 150, **moved)


def with_nic(link, **keys):
    nic = {"name": "eth0", "link": link, "planes": ["migration"]}
    return {"hosts": [HOSTS | {"nics": [nic]}], **keys}


UNLIMITED = {"clusters": [{"name": "c", "migration": {"stream": "unlimited", "overhead": 0}}]}

#: Changes of the file, and the seconds that the 12.8 GiB in use need.
MIGRATIONS = {
    "plain": ({}, 16.7),
    "gigabit": (with_nic("1Gbit/s"), 123),
    "gigabit with a switch": (with_nic("1Gbit/s", networks={}), 123),
    "stream limit": (with_nic("100Gbit/s"), 12.3),
    "without it": (with_nic("100Gbit/s", **UNLIMITED), 1.3),
}


@pytest.mark.parametrize("name", MIGRATIONS)
def test_a_migration_sends_used_memory_at_the_speed_of_its_nic(tmp_path, name):
    keys, expected_s = MIGRATIONS[name]
    value_s = migrate(tmp_path, keys).verdict.findings[0].value
    assert value_s == pytest.approx(expected_s, rel=0.03, abs=0.5)


def test_a_close_limit_on_a_migration_names_its_assumed_values(tmp_path):
    assert assumed(migrate(tmp_path, {"vms": [DB | {"memory_used": "80%"}]}, "20s")) == (
        "hosts.migration_network 10 Gbit/s, clusters.migration.stream 15Gbit/s, "
        "clusters.migration.overhead 5s"
    )


def test_values_that_other_keys_turn_off_are_not_named(tmp_path):
    rate = dict.fromkeys(("floor", "step", "ceiling"), "10Gbit/s")
    clusters = [{"name": "c", "migration": {"rate": rate, "overhead": "5s"}}]
    evidence = migrate(tmp_path, with_nic("10Gbit/s", clusters=clusters), "20s")
    assert assumed(evidence) == "vms.memory_used 80%"


def test_a_close_limit_on_a_stop_names_the_assumed_shutdown(tmp_path):
    stop = {"orders": [{"at": 1, "do": "vm stop", "targets": "db"}]}
    evidence = simulate(tmp_path, PLAIN, [], 40, expectations=["orders_s <= 25s"], **stop)
    assert assumed(evidence) == "vms.shutdown 30s"


@pytest.mark.parametrize(
    ("vm", "expected"), [({}, "vms.disk_timeout never"), ({"disk_timeout": "never"}, "")]
)
def test_a_pass_after_a_long_wait_for_storage_names_the_assumed_timeout(tmp_path, vm, expected):
    hang, limit = fault("array_hang", 5, "san-1", lasts=70), ["downtime_s of db <= 1h"]
    evidence = simulate(tmp_path, PLAIN | {"vms": [DB | vm]}, [hang], 100, expectations=limit)
    assert assumed(evidence) == expected


def test_vsphere_counts_used_memory_for_maintenance():
    hosts = [HOSTS | {"count": 2, "memory": "64GiB"}]
    vms = [DB | {"name": "db-{}", "count": 2, "memory": "36GiB", "initial_host": ["h1", "h2"]}]
    with Datacenter.simulate({"platform": "vsphere", "hosts": hosts, "vms": vms}) as dc:
        dc.hosts["h1"].enter_maintenance()
        assert {vm.host for vm in dc.vms} == {"h2"}


@pytest.mark.parametrize(
    ("platform", "expected"),
    [("fusioncompute", (60, 30, 0)), ("vsphere", (60, 30, 180)), ("none", (10, 5, 0))],
)
def test_a_created_vm_gets_the_timers_of_one_in_the_file(platform, expected):
    with Datacenter.simulate(PLAIN | {"platform": platform}) as dc:
        dc.vms.create("new", memory="16GiB")
        for shown in (dc.vms[name].show() for name in ("db", "new")):
            assert (shown.boot_s, shown.shutdown_s, shown.disk_timeout_s) == expected
        own = dc.vms.create("own", boot=0, shutdown="1s", disk_timeout="never").show()
        assert (own.boot_s, own.shutdown_s, own.disk_timeout_s) == (0, 1, 0)


def test_a_created_vm_uses_its_memory_like_one_in_the_file():
    with Datacenter.simulate(PLAIN) as dc:
        dc.vms.create("new", memory="16GiB", vcpus=4, start=True)
        of_file, created = (dc.vms[name].migrate(dry_run=True).forecast for name in ("db", "new"))
        assert of_file.used_bytes == created.used_bytes == pytest.approx(12.8 * GIB)
        assert of_file.duration_s == pytest.approx(created.duration_s, rel=0.01)


def test_only_the_launch_and_a_resume_skip_the_boot(tmp_path):
    slow = PLAIN | {"vms": [DB | {"boot": "2m"}]}
    with Datacenter.simulate(slow) as dc:
        assert (dc.vms["db"].state, dc.now < 10) == ("running", True)
        saved_s = dc.now
        dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as dc:
        assert (dc.vms["db"].state, dc.now - saved_s < 20) == ("running", True)
        dc.vms["db"].stop("force")
        stopped_s = dc.now
        dc.vms["db"].start()
        assert dc.now - stopped_s == pytest.approx(120, abs=2)


def test_guests_have_filled_their_memory_at_the_launch():
    hosts = [HOSTS | {"count": 1, "memory": "32GiB", "dom0": "none"}]
    clusters, vms = (
        [{"name": "c", "memory_overcommit": {"ratio": 2}}],
        [DB | {"name": "db-{}", "count": 3}],
    )
    with Datacenter.simulate({"clusters": clusters, "hosts": hosts, "vms": vms}) as dc:
        dc.run("1s")
        memory = dc.hosts["h1"].memory()
    assert memory.used_bytes == pytest.approx(0.96 * 32 * GIB, rel=0.01)
    assert [each.name for each in memory.mechanisms if each.active] == ["sharing", "ballooning"]
