"""Quorum and watchdog, beside the outcomes and times of Proxmox VE."""

import json

import pytest

from cluster import Datacenter
from cluster.files.datacenter.loader import load
from cluster.tools.chaos import file as experiment_file
from tests.support.availability.platform_estates import (
    between,
    cut,
    estate,
    resets,
    running,
    simulate,
    starts,
)
from tests.support.commands.cli_output import run_command

ALL = ["vm-1", "vm-2", "vm-3"]
ARBITER = {"quorum": {"arbiter": True}}
CLIENT = [{"vms": "vm-1", "every": "1s"}]


def alarms(dc):
    return {alarm.name for alarm in dc.alarms}


@pytest.mark.parametrize("packed", [1, 2, 3])
def test_vms_of_a_dead_host_start_after_two_minutes(packed):
    with simulate("proxmox", hosts_per_actor=packed) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run("150s")
        assert between(115, 135, starts(dc, at_s)) == ["vm-1"]
        assert (resets(dc), running(dc)) == ({}, ALL)


@pytest.mark.parametrize("phase_s", range(5))
def test_a_host_that_is_cut_off_resets_before_its_vms_start(phase_s):
    with simulate("proxmox") as dc:
        dc.run(phase_s)
        at_s = dc.now
        cut(dc, "h1", duration="150s")
        dc.run("140s")
        assert between(50, 70, resets(dc, at_s)) == ["h1"]
        assert between(115, 135, starts(dc, at_s)) == ["vm-1"]
        assert {"host.no-quorum", "host.watchdog-reset"} <= alarms(dc)
        dc.run("60s")
        assert (dc.hosts["h1"].state, alarms(dc)) == ("normal", set())


@pytest.mark.parametrize("kind", ["partition", "host_hang"])
@pytest.mark.parametrize(("lasts_s", "reset"), [(50, []), (62, ["h1"])])
def test_only_an_interruption_longer_than_the_watchdog_resets(kind, lasts_s, reset):
    with simulate("proxmox") as dc:
        dc.fault(kind, "h1", duration=lasts_s)
        dc.run("200s")
        assert ([*resets(dc)], len(starts(dc)), running(dc)) == (reset, len(reset), ALL)
        assert dc.hosts["h1"].state == "normal"


def test_clients_lose_only_the_time_of_a_short_cut():
    with simulate("proxmox", clients=CLIENT) as dc:
        dc.run("5s")
        dc.fault("partition", "h1", duration="30s")
        dc.run("60s")
        (client,) = dc.clients
        assert 30 <= client.longest_gap_s <= 35


def test_the_outage_of_a_hung_host_begins_before_its_reset():
    with simulate("proxmox") as dc:
        at_s = dc.now
        dc.fault("host_hang", "h1")
        dc.run("140s")
        assert dc.failovers[0].last_seen_s == pytest.approx(at_s, abs=1.5)


@pytest.mark.parametrize(("hangs", "after_s"), [(False, 60), (True, 40)])
def test_the_outage_of_a_host_without_quorum_begins_when_its_guests_stop(hangs, after_s):
    with simulate("proxmox", 2) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run("40s")
        if hangs:
            dc.fault("host_hang", "h2")
        dc.run("100s")
        (failover,) = (it for it in dc.failovers if it.from_host == "h2")
        assert after_s - 6 <= failover.last_seen_s - at_s <= after_s


@pytest.mark.parametrize(
    "storage", [{}, {"pools": [{"name": "rbd", "like": "ceph", "hosts": "h*", "disks": "1TiB"}]}]
)
@pytest.mark.parametrize("after_s", [0, 30, 70])
def test_the_outage_of_a_host_without_quorum_begins_when_it_loses_its_storage(storage, after_s):
    with simulate("proxmox", storage=storage) as dc:
        at_s = dc.now
        cut(dc, "h1")
        dc.run(after_s)
        dc.fault("partition", "h1", planes="storage")
        dc.run(140 - after_s)
        lost_s = min(after_s, resets(dc, at_s)["h1"])
        assert dc.failovers[0].last_seen_s - at_s == pytest.approx(lost_s, abs=3)


def test_the_outage_of_a_host_without_quorum_begins_when_its_pool_blocks():
    pool = {"name": "rbd", "like": "ceph", "hosts": "h*", "disks": "1TiB"}
    with simulate("proxmox", storage={"pools": [pool]}) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h2", "h3", duration="70s")
        dc.run("200s")
        (failover,) = (it for it in dc.failovers if it.from_host == "h1")
        assert failover.last_seen_s - at_s < 10


def test_the_outage_of_a_host_that_halts_its_vms_begins_before_its_reset():
    with simulate("proxmox", cluster={"isolation_response": "stop"}) as dc:
        at_s = dc.now
        cut(dc, "h1")
        dc.run("140s")
        assert dc.failovers[0].last_seen_s - at_s < 10


@pytest.mark.parametrize("end", ["quorum", "host_crash", "host_hang"])
def test_a_rebooted_host_shows_that_it_only_lacks_the_quorum(end):
    with simulate("proxmox", 2) as dc:
        dc.fault("host_crash", "h1")
        dc.run("150s")
        assert not dc.hosts["h2"].no_quorum  # it boots
        dc.run("50s")
        assert [host.no_quorum for host in dc.hosts] == [False, True]
        problems = [each.text for each in dc.status().health.problems]
        assert {"h1 is dead", "h2 has no quorum"} <= {*problems}
        assert not [text for text in problems if "(h2)" in text]
        dc.faults.heal() if end == "quorum" else dc.fault(end, "h2")
        dc.wait_until(lambda: not dc.hosts["h2"].no_quorum, timeout="140s", every="5s")


def test_all_hosts_reset_without_their_network_and_vms_return_after_the_boot():
    plain = {"ha": False, "initial_host": "h2"}
    with simulate("proxmox", vms={"auto": plain | {"autostart": True}, "plain": plain}) as dc:
        at_s = dc.now
        cut(dc, "h1", "h2", "h3", duration="120s")
        dc.run("210s")
        assert between(50, 70, resets(dc, at_s)) == ["h1", "h2", "h3"]
        assert between(170, 200, starts(dc, at_s)) == ALL
        assert (running(dc), dc.vms["auto"].host) == (["auto", *ALL], "h2")
        assert 170 <= dc.events.matching("vm.start")[-1].time_s - at_s <= 200


@pytest.mark.parametrize("packed", [1, 2, 5])
@pytest.mark.parametrize(
    ("hosts", "off", "dead", "left"), [(2, 0, ["h1"], ["h2"]), (4, 1, ["h1", "h3"], ["h2", "h4"])]
)
def test_a_minority_resets_and_nothing_runs_until_a_repair(hosts, off, dead, left, packed):
    with simulate("proxmox", hosts, off=off, hosts_per_actor=packed) as dc:
        at_s = dc.now
        faults = [dc.fault("host_crash", host) for host in dead]
        dc.run("1h", skip_quiet=True)
        assert between(50, 70, resets(dc, at_s)) == left
        assert (starts(dc), running(dc)) == ({}, [])
        faults[0].heal()
        dc.run("160s")
        assert len(running(dc)) == hosts


@pytest.mark.parametrize(
    ("off", "cluster", "reset"), [(1, {}, ["h1", "h2", "h3", "h4"]), (0, ARBITER, ["h3", "h4"])]
)
def test_equal_halves_reset_unless_the_arbiter_votes_for_one(off, cluster, reset):
    with simulate("proxmox", 4, off=off, cluster=cluster) as dc:
        at_s = dc.now
        dc.fault("partition", "h1", "h2", peers=["h3", "h4"], planes="management")
        dc.run("80s")
        assert between(50, 70, resets(dc, at_s)) == reset


@pytest.mark.parametrize("side", [range(1, 9), range(2, 17, 2), (3, 4, 5, 6, 7, 12, 13, 17)])
def test_each_host_of_a_large_minority_resets_in_time(side):
    with simulate("proxmox", 17) as dc:
        hosts = sorted(f"h{number}" for number in side)
        at_s, others = dc.now, [host.name for host in dc.hosts if host.name not in hosts]
        dc.fault("partition", *hosts, peers=others)
        dc.run("75s")
        assert between(50, 70, resets(dc, at_s)) == hosts


def test_all_hosts_notice_the_death_that_ends_a_large_quorum():
    with simulate("proxmox", 9, off=8) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h9")
        dc.run("75s")
        assert len(between(50, 70, resets(dc, at_s))) == 8


@pytest.mark.parametrize("number", [1, 2])
def test_either_of_two_hosts_goes_on_with_the_arbiter(number):
    with simulate("proxmox", 2, cluster=ARBITER) as dc:
        at_s = dc.now
        dc.fault("host_crash", f"h{number}")
        dc.run("140s")
        assert between(115, 135, starts(dc, at_s)) == [f"vm-{number}"]
        assert not resets(dc)
        assert not dc.events.matching("host.no-quorum")


def test_the_arbiter_does_not_vote_for_a_first_host_that_is_alone():
    with simulate("proxmox", cluster=ARBITER) as dc:
        dc.fault("partition", "h1", peers=["h2", "h3"])
        dc.run("80s")
        assert [*resets(dc)] == ["h1"]


@pytest.mark.parametrize("keys", [{"vms": {"vm-1": {"ha": False}}}, {"cluster": {"ha": False}}])
def test_a_host_without_ha_vms_runs_on(keys):
    with simulate("proxmox", clients=CLIENT, **keys) as dc:
        cut(dc, "h1")
        dc.run("150s")
        (client,) = dc.clients
        assert (resets(dc), len(dc.failovers)) == ({}, 0)
        assert client.longest_gap_s < 1.5
        assert "host.no-quorum" in alarms(dc)


def test_of_packed_hosts_only_those_with_ha_vms_reset():
    with simulate("proxmox", 5, hosts_per_actor=2, vms={"vm-2": {"ha": False}}) as dc:
        cut(dc, "h1", duration="140s")
        dc.run("200s")
        assert ([*resets(dc)], [*starts(dc)], len(running(dc))) == (["h1"], ["vm-1"], 5)


@pytest.mark.parametrize(
    ("hosts", "written", "used"),
    [(1, 4, 4), (3, 3, 1), (4, 2, 1), (5, 2, 2), (5, 3, 2), (20, 10, 9)],
)
def test_no_process_decides_the_quorum(tmp_path, hosts, written, used):
    file = tmp_path / "lab.yaml"
    file.write_text(json.dumps(estate("proxmox", hosts, hosts_per_process=written)))
    found = load(str(file))
    assert found.hosts_per_actor == used
    assert any(f"is lowered to {used} because" in note for note in found.notes) == (used < written)
    assert load(str(file), replaced={"platform": "vsphere"}).hosts_per_actor == written


def test_a_cut_host_loses_its_quorum_however_the_file_packs_hosts():
    with simulate("proxmox", hosts_per_actor=3) as dc:
        cut(dc, "h1")
        dc.run("140s")
        assert ([*resets(dc)], [*starts(dc)]) == (["h1"], ["vm-1"])


@pytest.mark.parametrize(
    ("key", "kind", "target"),
    [("hosts_per_actor", "partition", "h1"), ("hosts_per_process", "uplink_down", "h1.eth0")],
)
def test_an_experiment_that_cuts_a_host_off_gives_it_links_of_its_own(tmp_path, key, kind, target):
    card = {"name": "eth0", "planes": ["management"]}
    lab = estate("proxmox", 5, host={"nics": [card, {"name": "eth1"}]}, networks={}, **{key: 2})
    (tmp_path / "lab.yaml").write_text(json.dumps(lab))
    fault = {"kind": kind, "at": "1s", "lasts": "140s", "targets": target}
    keys = {"question": "Do VMs move?", "datacenter": "lab.yaml", "settle": "1s", "duration": "3m"}
    file = tmp_path / "cut.yaml"
    file.write_text(json.dumps(keys | {"faults": [fault], "expectations": ["failovers == 1"]}))
    loaded = experiment_file.load(str(file))
    assert load(str(tmp_path / "lab.yaml"), replaced=loaded.replaced).hosts_per_actor == 1
    ran = run_command("chaos", "run", str(file))
    assert (ran.code, "is lowered to 1" in ran.out + ran.err) == (0, True)


@pytest.mark.parametrize(("ha", "reset", "at_s"), [(True, ["h1", "h2"], 60), (False, ["h1"], 95)])
def test_a_hung_process_is_killed_only_if_all_its_hosts_reset(ha, reset, at_s):
    with simulate("proxmox", 5, hosts_per_actor=2, vms={"vm-2": {"ha": ha}}) as dc:
        began_s = dc.now
        dc.fault("host_hang", "h1", duration="90s")
        dc.run("260s")
        assert between(at_s - 10, at_s + 10, resets(dc, began_s)) == reset
        assert len(running(dc)) == 5
        assert {host.state for host in dc.hosts} == {"normal"}


def test_a_vm_that_loses_its_ha_while_it_waits_is_not_restarted():
    with simulate("proxmox", 2) as dc:
        with dc.fault("host_crash", "h1"):
            dc.run("200s")
            dc.vms["vm-1"].set(ha=False)
        dc.run("200s")
        assert running(dc) == ["vm-2"]


def test_a_host_that_dies_after_it_lost_the_quorum_stays_off():
    with simulate("proxmox") as dc:
        cut(dc, "h1", duration="40s")
        dc.run("30s")
        dc.fault("host_crash", "h1")
        dc.run("200s")
        assert (resets(dc), dc.hosts["h1"].state) == ({}, "faulty")


def test_an_added_host_votes_once_it_has_booted():
    with simulate("proxmox", 1) as dc:
        dc.hosts.add("h2")
        dc.run("10s")
        assert not dc.events.matching("host.no-quorum")
        dc.fault("host_crash", "h2")
        dc.run("70s")
        assert [*resets(dc)] == ["h1"]


def test_a_removed_host_has_no_vote():
    with simulate("proxmox", 3, off=1) as dc:
        dc.hosts["h4"].remove()
        dc.fault("host_crash", "h3")
        dc.run("150s")
        assert (resets(dc), running(dc)) == ({}, ALL)


def test_power_management_keeps_a_vote_to_spare():
    saving = {"drs": {"interval": "1m"}, "power_management": True}
    with simulate("proxmox", 5, cluster=saving) as dc:
        dc.run("12m", skip_quiet=True)
        for _ in range(2):  # the host on standby replaces the first that dies
            on = [host for host in dc.hosts if host.state == "normal"]
            assert len(on) == 4
            on[0].crash()
            dc.run("5m", skip_quiet=True)
        assert (resets(dc), len(running(dc))) == ({}, 5)


def test_the_watchdog_survives_skipped_time_and_a_resume(tmp_path):
    with simulate("proxmox") as dc:
        assert dc.run("2d", skip_quiet=True).skipped_s > 0.99 * 2 * 86_400
        dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as dc:
        at_s = dc.now
        dc.fault("host_hang", "h2")
        dc.run("1h", skip_quiet=True)
        assert between(50, 70, resets(dc, at_s)) == ["h2"]
        assert running(dc) == ALL


def test_a_reset_is_reported_once_across_restarts_of_the_vrm():
    with simulate("proxmox", vrm={"needed_for_ha": True}) as dc:
        cut(dc, "h1")
        for _ in range(2):
            dc.fault("vrm_crash", duration="65s")
            dc.run("75s")
        assert len(dc.events.matching("host.watchdog-reset")) == 1


def test_switching_hosts_off_warns_of_the_last_votes():
    with simulate("proxmox", 5) as dc:
        dc.hosts["h5"].off(migrate=True, wait=False)  # no warning, which would be an error
        with pytest.warns(
            RuntimeWarning, match="3 of 5 votes, and will lose quorum if it loses any one"
        ):
            dc.hosts["h4"].off(force=True)
        with pytest.warns(RuntimeWarning, match="without h3, .* 2 of 5 votes, so it has no quorum"):
            dc.hosts["h3"].reboot(force=True, wait=False)


@pytest.mark.filterwarnings("ignore:without h")
def test_the_task_has_the_warning_for_console_rest_and_experiments():
    with simulate("proxmox", 5) as dc:
        reasons = [dc.hosts[name].off(force=True).reason for name in ("h5", "h4", "h3")]
    assert reasons[0] is None
    assert reasons[1].endswith("now has no spare vote for its quorum")
    assert reasons[2].endswith("now has no quorum")


def test_a_removal_warns_of_the_last_votes():
    with simulate("proxmox", 4) as dc:
        for name in ("h4", "h3"):
            dc.hosts[name].enter_maintenance()
        dc.hosts["h4"].remove()
        with pytest.warns(RuntimeWarning, match="2 of 2 votes"):
            dc.hosts["h3"].remove()


@pytest.mark.parametrize("boot_s", [0, 30])
@pytest.mark.filterwarnings("ignore::RuntimeWarning")  # of the votes that each order takes
def test_the_first_host_comes_on_and_waits_for_the_quorum(boot_s):
    with simulate("proxmox", host={"boot": boot_s}) as dc:
        for vm in dc.vms:
            vm.stop()
        for host in dc.hosts:
            host.off()
        for order in (dc.hosts["h1"].on, dc.hosts["h1"].reboot):
            task = order(wait=False)
            dc.run(boot_s + 25)
            assert task.status == "succeeded"
            assert "is waiting for quorum in cluster lab" in task.reason
        assert not dc.hosts["h2"].on().reason
        dc.run("20s")
        assert [host.state for host in dc.hosts] == ["normal", "normal", "powered-off"]
        assert dc.status().health.level == "ok"


@pytest.mark.filterwarnings("ignore::RuntimeWarning")  # of the votes that each order takes
def test_one_of_two_hosts_reboots_and_waits_for_the_other():
    with simulate("proxmox", 2, host={"boot": "90s"}) as dc:
        task = dc.hosts["h1"].reboot(migrate=True, wait=False)
        dc.run("4m")
        assert list(resets(dc)) == ["h2"]
        assert task.status == "succeeded"
        assert "waiting for quorum" in task.reason
        assert [host.state for host in dc.hosts] == ["normal", "normal"]
