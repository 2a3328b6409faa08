"""Management that is down, beside the outcomes and times of vSphere and FusionCompute."""

import json

import pytest

from cluster import Datacenter, FusionError, Refused, TaskFailed, Unreachable
from cluster.roles.vrm.management.switch import KIND
from tests.support.availability.platform_estates import between, estate, running, simulate, starts
from tests.support.commands.cli_output import run_command
from tests.support.experiments.forecasts import forecast_of

ONE = {"vms": ["vm-1"]}
TWO = {"vms": ["vm-1", "vm-2"]}


def changes_s(dc, since_s=0.0):
    """Return the times at which management went down and returned, in turns."""
    return [event.time_s - since_s for event in dc.events.matching(KIND)]


def is_down(dc):
    return KIND in {alarm.name for alarm in dc.alarms}


@pytest.mark.parametrize("fault", [("vrm_crash",), ("vrm_hang",), ("partition", "vrm")])
def test_ha_goes_on_without_the_manager_and_changes_are_refused(fault):
    with simulate("vsphere") as dc:
        with dc.fault(*fault):
            at_s = dc.now
            dc.fault("host_crash", "h1")
            with pytest.raises(Unreachable, match="management is down: the VRM"):
                dc.vms["vm-2"].migrate()
            assert is_down(dc)
            assert dc.now - at_s < 1
            dc.run("36s")
            assert between(18, 35, starts(dc, at_s)) == ["vm-1"]
        assert not is_down(dc)
        dc.vms["vm-2"].migrate()


def test_ha_restarts_the_vm_of_the_manager_which_returns_after_its_boot():
    vcenter = {"vcenter": {"boot": "7m", "initial_host": "h1"}}
    with simulate("vsphere", vms=vcenter, vrm={"vms": "vcenter"}) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run("480s")
        assert between(18, 35, starts(dc, at_s)) == ["vcenter", "vm-1"]
        down_s, up_s = changes_s(dc, at_s)
        assert 0 < down_s < 13
        assert 435 <= up_s <= 470


def test_without_host_autonomy_vms_start_after_the_return_of_the_vrm():
    with simulate("fusioncompute") as dc:
        at_s = dc.now
        dc.fault("vrm_crash", duration="40s")
        dc.fault("host_crash", "h1")
        dc.run("70s")
        assert between(40, 70, starts(dc, at_s)) == ["vm-1"]


@pytest.mark.parametrize("course", ["plain", "skipped", "restarted"])
def test_vms_start_after_the_takeover_by_the_second_vm(course):
    with simulate("fusioncompute", vms={"app": {"initial_host": "h1"}}, vrm=TWO) as dc:
        at_s = dc.now
        dc.fault("host_crash", "h1")
        if course == "restarted":
            dc.run("60s")
            dc.fault("vrm_crash", duration="5s")
        dc.run("1h" if course == "skipped" else "140s", skip_quiet=course == "skipped")
        assert between(120, 140, starts(dc, at_s)) == ["app", "vm-1"]
        assert len(changes_s(dc)) == 2


def test_the_only_vm_of_the_manager_waits_for_its_host_and_the_others_for_it():
    with simulate("fusioncompute", vms={"app": {"initial_host": "h1"}}, vrm=ONE) as dc:
        dc.hosts["h1"].crash()
        assert dc.run("1h", skip_quiet=True).skipped_s > 3000
        assert starts(dc) == {}
        dc.hosts["h1"].on()
        dc.wait_until(lambda: len(running(dc)) == 4, every="1s")
        assert dc.vms["vm-1"].host == "h1"
        assert starts(dc)["vm-1"] < changes_s(dc)[1] <= starts(dc)["app"]


def test_an_operator_can_start_the_vm_of_the_manager_on_another_host():
    with simulate("fusioncompute", vrm=ONE) as dc:
        dc.hosts["h1"].crash()
        dc.run("70s")
        dc.vms["vm-1"].stop()
        dc.vms["vm-1"].start()
        dc.vms["vm-2"].pause()


@pytest.mark.parametrize(
    ("away", "back"), [("stop", "start"), ("pause", "resume"), ("hibernate", "wake")]
)
def test_an_operator_can_undo_what_took_management_down(away, back):
    with simulate("vsphere", vrm=ONE) as dc:
        getattr(dc.vms["vm-1"], away)()
        with pytest.raises(Unreachable):
            dc.vms["vm-2"].stop()
        getattr(dc.vms["vm-1"], back)()
        dc.vms["vm-2"].stop()


def full(platform, **cluster):
    """Return three hosts, of which each has room for two of the VMs."""
    vms = {f"vm-{n}": {"memory": "12GiB"} for n in range(1, 4)}
    vms |= {f"app-{n}": {"memory": "12GiB", "initial_host": f"h{n}"} for n in range(1, 4)}
    return simulate(platform, vms=vms, vrm=ONE, cluster=cluster)


@pytest.mark.parametrize(("away", "back"), [("stop", "start"), ("hibernate", "wake")])
def test_the_vm_of_the_manager_returns_to_an_overfull_host(away, back):
    with full("vsphere") as dc:
        dc.fault("host_crash", "h3")
        dc.run("50s")
        getattr(dc.vms["vm-1"], away)()
        with pytest.raises(Unreachable):
            dc.vms["app-1"].stop()
        getattr(dc.vms["vm-1"], back)()
        dc.vms["app-1"].pause()


@pytest.mark.parametrize(
    "admission",
    [{"policy": "slots", "tolerated_hosts": 2}, {"policy": "spare-hosts", "hosts": ["h4"]}],
)
def test_admission_control_does_not_keep_the_vm_of_the_manager_off(admission):
    vms = {f"vm-{n}": {"memory": "12GiB", "initial_host": "h1"} for n in (1, 2)}
    file = estate("vsphere", 4, cluster={"admission": admission}, vms=vms, vrm=ONE)
    del file["vms"][2:]
    with Datacenter.simulate(file) as dc:
        dc.vms["vm-1"].stop()
        for host in ("h1", "h2", "h3"):
            dc.fault("host_crash", host)
        dc.run("50s")
        dc.vms["vm-1"].start()
        dc.vms["vm-2"].pause()


def test_other_vms_can_be_stopped_while_that_of_the_manager_has_no_room():
    with full("vsphere", memory_overcommit={"ratio": 1, "restart_ratio": 1}) as dc:
        dc.vms["vm-1"].stop()
        dc.fault("host_crash", "h3")
        dc.run("50s")
        with pytest.raises(TaskFailed, match="memory"):
            dc.vms["vm-1"].start()
        with pytest.raises(Unreachable, match="stop other VMs"):
            dc.vms["app-1"].pause()
        dc.vms["app-1"].stop()
        with pytest.raises(Unreachable):
            dc.vms["app-2"].stop()
        dc.vms["vm-1"].start()
        dc.vms["app-2"].stop()


def test_other_vms_cannot_be_stopped_where_that_of_the_manager_could_not_run():
    vms = {"vm-2": {"pinned_to": "h2", "initial_host": "h2"}}
    with simulate("vsphere", 2, vms=vms, vrm={"vms": ["vm-2"]}) as dc:
        dc.fault("host_crash", "h2")
        dc.run("50s")
        with pytest.raises(Unreachable, match="wait for it to come back"):
            dc.vms["vm-1"].stop()


def with_a_group():
    groups = [{"name": "one", "vms": ["vm-1"], "every": "30s"}]
    dc = simulate("vsphere", second_site={"name": "far"}, site_groups=groups)
    dc.run("20s")
    return dc


def test_a_planned_failover_needs_management_at_the_site_that_serves():
    with with_a_group() as dc:
        group = dc.sites.groups["one"]
        with dc.fault("vrm_crash"):
            with pytest.raises(TaskFailed, match="management is down there"):
                group.fail_over()
            dc.run("5s")
            assert "vm-1" in running(dc)
            assert not dc.events.matching("site.role")
        group.fail_over()
        assert "vm-1" not in running(dc)


def test_a_failover_by_force_needs_no_management_at_the_site_that_serves():
    with with_a_group() as dc, dc.fault("vrm_crash"):
        dc.sites.groups["one"].fail_over(force=True)
        dc.wait_until(lambda: "vm-1" not in running(dc), timeout="30s", every="1s")


def test_groups_do_not_change_while_management_is_down_at_their_copies():
    with with_a_group() as dc:
        dc.sites.groups["one"].fail_over()
        dc.run("20s")
        with dc.fault("vrm_crash"):
            with pytest.raises(Refused, match="management is down"):
                dc.sites.protect("one", vms=["vm-1"], every="1m", at="far")
            with pytest.raises(TaskFailed, match="management is down"):
                dc.sites.groups["one"].unprotect()
        dc.sites.groups["one"].unprotect()


def test_an_export_of_a_vm_needs_management(tmp_path):
    with simulate("vsphere") as dc:
        dc.fault("vrm_crash")
        with pytest.raises(Unreachable, match="management is down"):
            dc.vms["vm-1"].export(tmp_path / "vm")


def test_a_forecast_knows_the_active_vm_of_the_manager():
    with simulate("fusioncompute", vrm=TWO | {"takeover": "40s"}) as dc:
        dc.vms["vm-1"].stop()
        dc.run("45s")
        dc.vms["vm-1"].start()
        (vm,) = forecast_of(dc, "host_crash", "h2").vms
        assert vm.runs_after_s > 50


@pytest.mark.parametrize("hangs", [False, True])
def test_a_forecast_knows_that_the_vm_of_the_manager_does_not_work(hangs):
    with simulate("fusioncompute", vrm=ONE) as dc:
        dc.fault("guest_hang", "vm-1") if hangs else dc.vms["vm-1"].stop()
        dc.run("40s")
        restarts = {it.vm: it.restarts_on for it in forecast_of(dc, "host_crash", "h2").vms}
        assert restarts["vm-2"] is None


def test_a_hung_manager_returns_by_a_forced_reboot():
    with simulate("vsphere", vrm=ONE) as dc:
        dc.fault("guest_hang", "vm-1")
        dc.wait_until(lambda: is_down(dc), timeout="40s", every="1s")
        dc.vms["vm-1"].reboot("force")
        dc.wait_until(lambda: not is_down(dc), timeout="3s")


def test_launch_migration_stop_of_the_standby_and_resume_are_no_outage(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with simulate("vsphere", vrm=TWO) as dc:
        dc.vms["vm-1"].migrate()
        dc.vms["vm-2"].stop()
        with pytest.raises(Refused, match="the VRM runs in it"):
            dc.vms["vm-2"].delete()
        state = dc.save_state("kept")
    with Datacenter.simulate(state) as dc:
        dc.run("5s")
        assert changes_s(dc) == []


def test_management_returns_with_the_end_of_the_last_fault():
    with simulate("vsphere") as dc:
        at_s = dc.now
        dc.fault("vrm_hang", duration="4s")
        dc.fault("partition", "vrm", duration="8s")
        dc.run("10s")
        assert changes_s(dc, at_s) == pytest.approx([0, 8], abs=0.2)


def test_a_site_that_is_lost_has_no_vrm_on_any_platform():
    with simulate("vsphere", second_site={"name": "far"}) as dc:
        dc.fault("site_loss", dc.name)
        with pytest.raises(Unreachable, match="is not responding"):
            dc.status()


def test_the_vm_of_the_manager_stays_at_its_site():
    with (
        simulate("vsphere", second_site={"name": "far"}, vrm=ONE) as dc,
        pytest.raises(Refused, match="runs the VRM, so it must stay at its site"),
    ):
        dc.sites.protect("all", vms=["vm-*"])


BUSY = {"vcpus": 4, "workload": {"kind": "constant", "percent": 100}, "initial_host": "h1"}


@pytest.mark.parametrize(
    ("event", "cluster", "vms"),
    [
        ("drs.applied", {"drs": {"interval": "5s"}}, dict.fromkeys("abc", BUSY)),
        ("drs.applied", {"drs": {"interval": "5s"}, "power_management": {"least_hosts": 1}}, {}),
        ("vm.scaling", {}, {"a": BUSY | {"auto_scale": "4..6"}}),
        (
            "vm.hiberna*",
            {},
            {"a": {"workload": {"kind": "constant", "percent": 0}, "hibernation": {"idle": "1m"}}},
        ),
    ],
    ids=["drs", "power", "scaling", "hibernation"],
)
def test_automation_stops_and_continues_afterwards(event, cluster, vms):
    with simulate("vsphere", cluster=cluster, vms=vms) as dc:
        with dc.fault("vrm_crash"):
            dc.run("100s")
            assert not dc.events.matching(event)
        dc.wait_until(lambda: dc.events.matching(event), timeout="100s", every="5s")


def test_new_vms_have_the_response_of_the_platform_to_guest_faults():
    with simulate("vsphere") as dc:
        assert dc.vms.create("new", vcpus=1, memory="1GiB").on_guest_fault == "leave"


def test_an_experiment_measures_the_outage(tmp_path):
    (tmp_path / "lab.yaml").write_text(json.dumps(estate("vsphere")), "utf-8")
    experiment = {
        "question": "Is management up?",
        "datacenter": "lab.yaml",
        "duration": "20s",
        "faults": [{"kind": "vrm_crash", "at": "5s", "lasts": "10s", "targets": "vrm"}],
        "hypotheses": [{"name": "up", "that": "vrm_up == 1", "when": "continuous"}],
    }
    (tmp_path / "trial.yaml").write_text(json.dumps(experiment), "utf-8")
    assert run_command("chaos", "run", str(tmp_path / "trial.yaml")).code == 1


def test_management_stays_down_when_another_process_of_the_vrm_takes_over():
    with simulate("vsphere", vrm={"standby": True}) as dc:
        with dc.fault("partition", "vrm"):
            dc.fault("vrm_crash")
            dc.wait_until(lambda: dc.status().vrm.generation == 2, every="1s")
            assert dc.status().management_down
        assert len(changes_s(dc)) == 2


def test_without_ha_its_host_starts_the_vm_of_the_manager():
    with simulate("fusioncompute", cluster={"ha": False}, host={"boot": "10s"}, vrm=ONE) as dc:
        dc.fault("reboot", "h1")
        dc.wait_until(lambda: len(changes_s(dc)) == 2, timeout="2m", every="1s")


def test_vms_of_the_file_are_created_once_management_is_back():
    with simulate("vsphere", vms={"late": {"created_at": "10s"}}) as dc:
        with dc.fault("vrm_crash"):
            dc.run("15s")
            assert len(dc.vms) == 3
        dc.wait_until(lambda: len(dc.vms) == 4, timeout="2s")


@pytest.mark.parametrize(
    "keys",
    [
        {"vms": {"vm-1": {"deleted_at": "1h"}}},
        {"second_site": {"name": "far"}, "site_groups": [{"name": "all", "vms": ["vm-*"]}]},
    ],
)
def test_a_file_cannot_take_the_vm_of_the_manager_away(keys):
    with pytest.raises(FusionError, match=r"vrm\.vms: vm-1 must"):
        simulate("vsphere", vrm=ONE, **keys)


def test_a_failover_task_says_that_it_waits_for_management():
    vm = {"vcpus": 1, "memory": "2GiB", "boot": "2s", "initial_host": "h1"}
    file = {
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "vrm": {"vms": ["vrm-1"]},
        "vms": [{"name": "vrm-1", **vm}, {"name": "dns", **vm}],
    }
    with Datacenter.simulate(file) as dc:
        dc.fault("host_crash", "h1")
        dc.run(40)
        tasks = [it for it in dc.tasks.to_dicts() if it["kind"] == "vm.failover"]
        reasons = {it["entity_name"]: it["reason"] for it in tasks}
        assert reasons["dns"] == "management is down, and HA needs it"
