"""Delays before failovers, beside the outcomes and times of vSphere."""

import pytest

from tests.support.availability.platform_estates import between, cut, running, simulate, starts

ALL = ["vm-1", "vm-2", "vm-3"]
STOP, RESTART = {"isolation_response": "stop"}, {"storage_fault": "restart"}
CLIENT = [{"vms": "vm-1", "every": "1s"}]


def test_vms_of_a_dead_host_start_after_half_a_minute():
    with simulate("vsphere") as dc:
        at_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run("40s")
        assert between(18, 35, starts(dc, at_s)) == ["vm-1"]


@pytest.mark.parametrize("phase_s", range(3))
def test_only_ha_vms_of_an_isolated_host_stop_after_the_delay(phase_s):
    plain = {"plain": {"ha": False, "initial_host": "h1"}}
    with simulate("vsphere", cluster=STOP, vms=plain, clients=CLIENT) as dc:
        dc.run(phase_s)
        at_s = dc.now
        cut(dc, "h1", duration="110s")
        dc.run("120s")
        assert between(60, 95, starts(dc, at_s)) == ["vm-1"]
        assert 55 <= dc.failovers[0].last_answer_s - at_s <= 70
        assert running(dc) == ["plain", *ALL]


@pytest.mark.parametrize("lasts_s", [[55], [120, 120, 120], [120, 150, 170]])
def test_nothing_stops_without_a_whole_delay_beside_a_normal_host(lasts_s):
    with simulate("vsphere", cluster=STOP, clients=CLIENT) as dc:
        for number, each_s in enumerate(lasts_s, start=1):
            cut(dc, f"h{number}", duration=each_s)
        dc.run(max(lasts_s) + 20)
        (client,) = dc.clients
        assert not dc.failovers
        assert client.longest_gap_s < 1.5


def test_the_delay_begins_with_the_isolation_and_not_with_the_loss_of_the_vrm():
    with simulate("vsphere", cluster=STOP, vrm={"needed_for_ha": True}) as dc:
        cut(dc, "h1", peers="vrm")
        dc.run("80s")
        at_s = dc.now
        cut(dc, "h1")
        dc.run("120s")
        assert between(85, 110, starts(dc, at_s)) == ["vm-1"]


@pytest.mark.parametrize("direction", ["both", "in"])
def test_vms_without_storage_start_after_the_delay_also_in_skipped_time(direction):
    with simulate("vsphere", cluster=RESTART) as dc:
        at_s = dc.now
        dc.fault("partition", "h1", planes="storage", direction=direction)
        dc.run("2d", skip_quiet=True)
        assert between(315, 355, starts(dc, at_s)) == ["vm-1"]


@pytest.mark.parametrize("lasts_s", [60, 310])
def test_vms_continue_if_the_storage_returns_within_the_delay(lasts_s):
    patient = {"vm-1": {"disk_timeout": "never"}}
    with simulate("vsphere", cluster=RESTART, vms=patient, clients=CLIENT) as dc:
        dc.run("5s")
        dc.fault("partition", "h1", planes="storage", duration=lasts_s)
        dc.run(lasts_s + 30)
        (client,) = dc.clients
        assert not dc.failovers
        assert lasts_s <= client.longest_gap_s <= lasts_s + 10


@pytest.mark.parametrize("platform", ["vsphere", "proxmox", "fusioncompute", "none"])
def test_a_hung_guest_is_left_alone_on_real_platforms(platform):
    with simulate(platform, clients=CLIENT) as dc:
        dc.run("3s")
        dc.fault("guest_hang", "vm-1")
        dc.run("70s")
        (client,) = dc.clients
        assert (client.longest_gap_s > 65) == (platform != "none")


def test_an_isolated_host_fails_over_although_the_file_packs_its_whole_cluster():
    with simulate("vsphere", cluster={"isolation_response": "stop"}, hosts_per_actor=3) as dc:
        cut(dc, "h3")
        dc.run("120s")
        assert [*starts(dc)] == ["vm-3"]


@pytest.mark.parametrize("direction", ["both", "in"])
@pytest.mark.parametrize("protected", [False, True])
@pytest.mark.parametrize("platform", ["none", "vsphere"])
def test_skipping_keeps_the_instant_of_a_restart_without_storage(platform, protected, direction):
    def started(duration, **options):
        vms = {"vm-1": {"fault_tolerance": True}} if protected else {}
        with simulate(platform, cluster=RESTART, vms=vms) as dc:
            dc.run("20s")
            at_s = dc.now
            for host in ("h1", "h2"):
                dc.fault("partition", host, planes="storage", direction=direction)
            dc.run(duration, **options)
            return starts(dc, at_s)

    exact = started("8m")
    assert sorted(exact) == ["vm-1", "vm-2"]
    assert started("2d", skip_quiet=True) == pytest.approx(exact, abs=0.1)


@pytest.mark.parametrize("meanwhile", ["wait", "restart", "vrm_crash", "host_crash"])
def test_a_failover_goes_on_while_its_vm_is_frozen_during_the_boot(meanwhile):
    cluster = RESTART if meanwhile == "restart" else None
    with simulate("none", cluster=cluster, vms={"vm-1": {"boot": "30s"}}) as dc:
        dc.fault("host_crash", "h1")
        dc.wait_until(lambda: starts(dc))
        dc.run("2s")
        vm = dc.vms["vm-1"]
        with dc.fault("partition", vm.host, planes="storage"):
            dc.run("35s")
            if meanwhile.endswith("crash"):
                dc.fault(meanwhile, vm.host if meanwhile == "host_crash" else "vrm", duration="20s")
            dc.run("70s")
        healed_s = dc.now
        dc.run("40s")
        assert not dc.events.matching("vm.failover.gave-up")
        (ran,) = (it for it in dc.events.matching("vm.failover.running") if it.vm == vm.id)
        assert (ran.time_s > healed_s) == (meanwhile in ("wait", "vrm_crash"))
