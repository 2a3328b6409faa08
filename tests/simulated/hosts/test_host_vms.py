"""VMs that belong to their host stop and return with it, and are no outage meanwhile."""

import pytest

from cluster import Datacenter, FusionError
from cluster.roles.vrm.hosts.host_vms import HostVms
from cluster.rpc.v1 import vrm_pb2
from cluster.tools.survey.analysis.services import services_of
from tests.support.commands.exports import export, present_of
from tests.support.experiments import lab_experiments
from tests.support.experiments.forecasts import forecast_of
from tests.support.placement.host_vms import LOCAL, SHARED, estate
from tests.support.storage.local_disks import described
from tests.support.worlds.site import site

on_any_disk = pytest.mark.parametrize("own", [{"volumes": LOCAL}, {"volumes": SHARED}])
SERVICE = [{"name": "storage", "needs": [{"all": "cvm1"}]}]


def simulate(**keys):
    return Datacenter.simulate(estate(**keys))


def assert_all_back(dc):
    places = [(dc.vms[f"cvm{n}"].state, dc.vms[f"cvm{n}"].host) for n in (1, 2, 3)]
    assert places == [("running", f"h{n}") for n in (1, 2, 3)]
    assert not [it for it in dc.failovers if it.vm_name.startswith("cvm")]


def complaints(dc):
    events = (it for it in dc.events if it.severity != "info" and it.kind != "vm.held")
    return [it.message for it in events if "cvm" in it.message]


@on_any_disk
def test_maintenance_stops_it_last_and_starts_it_first(own):
    with simulate(own=own) as dc:
        dc.hosts["h1"].enter_maintenance()
        dc.run("15s")
        assert (dc.vms["cvm1"].state, dc.status().health.level) == ("stopped", "ok")
        with pytest.raises(FusionError, match="belongs to host h1"):
            dc.vms["cvm1"].start()
        dc.hosts["h1"].exit_maintenance(bring_back=True)
        assert_all_back(dc)
        steps = [it.kind for it in dc.events if it.kind in ("vm.migrate", "vm.stop", "vm.start")]
        assert steps == ["vm.migrate", "vm.stop", "vm.start", "vm.migrate"]


@on_any_disk
@pytest.mark.parametrize("how", ["migrate", "shut_down", "force"])
def test_it_follows_the_power_of_its_host(own, how):
    with simulate(own=own) as dc:
        dc.hosts["h1"].off(**{how: True})
        dc.run("25s")
        assert (dc.vms["cvm1"].state, dc.status().health.level) == ("stopped", "ok")
        dc.hosts["h1"].on()
        dc.hosts["h1"].reboot()  # while it boots
        dc.run("15s")
        assert_all_back(dc)
        assert not complaints(dc)


@on_any_disk
@pytest.mark.parametrize("kind", ["host_crash", "host_hang", "partition"])
@pytest.mark.parametrize("services", [[], SERVICE])
def test_a_failure_of_its_host_is_an_outage_only_if_it_is_named(own, kind, services):
    with simulate(own=own, services=services, cluster={"isolation_response": "stop"}) as dc:
        with dc.fault(kind, "h1"):
            dc.run("35s")
            assert dc.status().health.level == ("outage" if services else "degraded")
        dc.run("30s")
        assert_all_back(dc)
        assert dc.status().health.level == "ok"
        assert services or not complaints(dc)


def test_a_hung_guest_is_an_outage_and_does_not_keep_its_host():
    with simulate(own={"on_guest_fault": "leave"}) as dc:
        dc.fault("guest_hang", "cvm1")
        dc.run("20s")
        assert dc.status().health.level == "outage"
        dc.hosts["h1"].reboot(migrate=True)
        dc.run("15s")
        assert_all_back(dc)


@pytest.mark.parametrize("while_away", [False, True])
def test_it_stays_off_if_an_operator_has_stopped_it(while_away):
    with simulate() as dc:
        orders = [dc.vms["cvm1"].stop, dc.hosts["h1"].enter_maintenance]
        for order in reversed(orders) if while_away else orders:
            order()
        dc.hosts["h1"].exit_maintenance()
        dc.run("15s")
        assert dc.vms["cvm1"].state == "stopped"
        dc.vms["cvm1"].start()
        assert_all_back(dc)


@pytest.mark.parametrize("fault", [("vrm_crash",), ("host_crash", "h1")])
@pytest.mark.parametrize("after_s", [0.5, 3, 6, 13])
def test_it_returns_after_a_failure_during_a_roll(fault, after_s):
    with simulate() as dc:
        dc.hosts.roll_maintenance("h1", wait=False)
        dc.run(after_s)
        dc.fault(*fault, duration="4s")
        dc.run("60s")
        if dc.hosts["h1"].state != "normal":
            dc.hosts["h1"].on()
            dc.run("15s")
        assert_all_back(dc)


@pytest.mark.parametrize("save", [Datacenter.save_state, export])
def test_it_returns_in_a_saved_or_exported_state(tmp_path, save):
    with simulate() as dc:
        dc.hosts["h1"].enter_maintenance()
        dc.hosts["h2"].off(migrate=True)
        dc.run("15s")
        save(dc, tmp_path / "state.yaml")
    with Datacenter.simulate(tmp_path / "state.yaml") as dc:
        assert [dc.vms[f"cvm{n}"].state for n in (1, 2, 3)] == ["stopped", "stopped", "running"]
        dc.hosts["h2"].on()
        dc.hosts["h1"].exit_maintenance()
        dc.run("10s")
        assert_all_back(dc)
        assert not complaints(dc)


def test_waiting_failovers_do_not_take_its_room():
    with simulate(app={"count": 9, "memory": "8GiB"}) as dc:
        dc.hosts["h1"].off(force=True)
        dc.hosts["h2"].off(force=True)
        dc.fault("vrm_crash", duration="2s")
        dc.run("30s")
        dc.hosts["h1"].on()
        dc.run("20s")
        there = [vm.name for vm in dc.vms if vm.host == "h1"]
        assert "cvm1" in there
        assert len(there) == 4


@pytest.mark.parametrize(
    "admission", [{"policy": "spare-hosts", "hosts": ["h3"]}, {"policy": "slots"}]
)
def test_admission_control_keeps_no_reserve_for_it(admission):
    with simulate(cluster={"admission": admission}, own={"memory": "24GiB"}) as dc:
        dc.hosts["h3"].reboot(migrate=True)
        dc.run("15s")
        assert_all_back(dc)


def test_power_management_switches_its_host_off():
    cluster = {"drs": {"automation": "automatic", "interval": "10s"}, "power_management": True}
    with simulate(cluster=cluster) as dc:
        dc.run("2m")
        resting = [host for host in dc.hosts if host.standby]
        assert resting
        assert dc.status().health.level == "ok"
        resting[0].on()
        dc.run("3s")
        assert dc.vms[resting[0].name.replace("h", "cvm")].host == resting[0].name


@on_any_disk
@pytest.mark.parametrize("is_dead", [False, True])
def test_it_is_deleted_with_its_host(own, is_dead):
    with simulate(own=own) as dc:
        if is_dead:
            dc.fault("host_crash", "h1")
            dc.run("30s")
        else:
            dc.hosts["h1"].enter_maintenance()
        dc.hosts["h1"].remove()
        dc.run("20s")
        assert dc.status().health.level == "ok"
        assert len(dc.vms) == len(dc.volumes) == 5


def test_it_neither_migrates_nor_gets_ha():
    with simulate() as dc:
        vm = dc.vms["cvm1"]
        assert vm.belongs_to_host
        with pytest.raises(FusionError, match="can't migrate"):
            vm.migrate(with_disks=True)
        with pytest.raises(FusionError, match="can't restart on another host"):
            vm.set(ha=True)


def test_the_refusal_for_an_ordinary_local_vm_names_the_key():
    with simulate(own={"belongs_to_host": False}) as dc:
        with pytest.raises(FusionError, match="belongs_to_host"):
            dc.hosts["h1"].enter_maintenance()
        assert "belongs_to_host" in str(dc.hosts.roll_maintenance(dry_run=True).to_dict())


@on_any_disk
@pytest.mark.parametrize("options", [{}, {"with_disks": True, "bring_back": True}])
def test_a_roll_takes_its_planned_time(own, options):
    with simulate(own=own | {"boot": "20s", "shutdown": "10s"}) as dc:
        plan = dc.hosts.roll_maintenance(dry_run=True, **options)
        began_s = dc.now
        dc.hosts.roll_maintenance(**options)
        assert dc.now - began_s == pytest.approx(plan.duration_s, abs=4)
        assert_all_back(dc)
        assert not complaints(dc)


def test_forecasts_and_surveys_leave_it_out():
    with simulate(app={"initial_host": ["h1", "h2", "h3"]}) as dc:
        assert [vm.vm for vm in forecast_of(dc, "host_crash", "h1").vms] == ["app1"]
        services = services_of(present_of(dc).settled).services
        assert [service.name for service in services] == ["app1", "app2", "app3"]
        dc.hosts["h2"].off(migrate=True)
        assert all(vm.restarts_on == "h3" for vm in forecast_of(dc, "host_crash", "h1").vms)


def test_a_forecast_begins_without_a_named_one_whose_host_is_off():
    with simulate(services=SERVICE) as dc:
        dc.hosts["h1"].off(migrate=True)
        found = forecast_of(dc, "host_crash", "h2")
        assert {vm.restarts_on for vm in found.vms if not vm.down_already} == {"h3"}


@pytest.mark.planted
def test_the_invariants_find_one_that_does_not_return(monkeypatch, tmp_path):
    monkeypatch.setattr(HostVms, "start_all", lambda *_: None)
    with site(described(tmp_path, **estate(clients=[]))) as here:
        order = vrm_pb2.PowerHostOrder(
            host="h1", action=vrm_pb2.POWER_ACTION_REBOOT, vms=vrm_pb2.VMS_OF_HOST_MIGRATE
        )
        here.order(lambda: here.vrm.PowerHost(order))
        assert "has not returned with its host" in str(here.finish(settled=True))


def test_an_experiment_does_not_wait_for_it(tmp_path):
    crash = lab_experiments.fault("host_crash", 1)
    run = lab_experiments.simulate(
        tmp_path, estate(clients=[], services=[]), [crash], 35, expectations=["given_up == 0"]
    ).run
    assert [outage.vm for outage in run.guest_outages] == ["app1"]
    assert run.samples[-1].values["vms_running_share"] == 1
    assert run.samples[-1].values["vms_waiting"] == 0


def test_it_belongs_to_its_host_only_at_its_own_site():
    groups = [{"name": "all", "vms": "cvm1", "every": "10s"}]
    with simulate(own={"volumes": SHARED}, second_site={"name": "far"}, site_groups=groups) as dc:
        dc.run("25s")  # later copies describe it again
        dc.hosts["h1"].enter_maintenance()
        dc.sites.groups["all"].fail_over()
        assert not dc.hosts["h1"].exit_maintenance().reason  # it does not wait for a copy
        copy = dc.sites["far"].vms["cvm1"]
        assert (copy.state, copy.belongs_to_host) == ("running", False)
        copy.set(ha=True)
        dc.sites.groups["all"].fail_back()
        assert dc.vms["cvm1"].belongs_to_host
        assert_all_back(dc)


def test_an_operator_can_cut_its_shutdown_short():
    with simulate(own={"shutdown": "30s"}) as dc:
        task = dc.hosts["h1"].enter_maintenance(wait=False)
        dc.run("8s")
        dc.vms["cvm1"].stop(mode="force")
        dc.run("5s")
        assert task.status == "succeeded"


def test_its_start_by_an_operator_overfills_no_host():
    with simulate(cluster={"memory_overcommit": {"restart_ratio": 3}}) as dc:
        cvm = dc.vms["cvm1"]
        cvm.stop()
        cvm.set(memory="32GiB")
        with pytest.raises(FusionError, match="31 GiB of memory left"):
            cvm.start()
        cvm.set(memory="31GiB")
        cvm.start()
        assert_all_back(dc)


def test_it_does_not_outgrow_the_room_that_is_kept():
    with simulate() as dc:
        dc.hosts["h1"].enter_maintenance()
        with pytest.raises(FusionError, match="stop it first"):
            dc.vms["cvm1"].set(memory="9GiB")
