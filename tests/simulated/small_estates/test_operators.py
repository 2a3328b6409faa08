"""Copies and the witness in a running datacenter: their space, migrations, and the tools."""

import json

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.world.saved_states import WorldState
from cluster.tools.remedies.sorts import Sort
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, InvalidInput, Refused
from tests.released.interfaces import fusion
from tests.support.availability.cold_starts import (
    reasons_of_failure,
    surveyed_harm,
    write_experiment,
)
from tests.support.commands.single_role import result_alone
from tests.support.experiments.forecasts import forecast_of
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.storage.small_estates import crash, replicated, two_node_vsan, vm
from tests.support.worlds.resume_trial import events_since_resume, resumed
from tests.support.worlds.site import site

GIB = 1 << 30
WITNESS_LOST = ("partition", "arbiter")
H2_DIES = ("host_crash", "h2")


def thick(size, **keys):
    return vm(volumes=[{"size": size, "datastore": "zfs", "thin": False}], **keys)


def used_gib(dc):
    return [row["allocated_bytes"] // GIB for row in dc.datastores.to_dicts()]


def kinds(dc):
    return [row["kind"] for row in dc.events.to_dicts()]


def test_copies_take_space_until_their_vm_is_deleted():
    with Datacenter.simulate(replicated(vms=[thick("10GiB")])) as dc:
        assert used_gib(dc) == [10, 10, 10]
        dc.vms["app"].stop()
        dc.vms["app"].delete()
        dc.run(10)
        assert used_gib(dc) == [0, 0, 0]


@pytest.mark.parametrize(("size", "fits"), [("39GiB", True), ("41GiB", False)])
def test_a_copy_without_room_raises_an_alarm(size, fits):
    vms = [thick("60GiB"), thick(size, name="other", host="h2")]
    with Datacenter.simulate(replicated(hosts=2, vms=vms, capacity="100GiB")) as dc:
        assert ("vm.copy-failed" not in kinds(dc)) == fits


def test_a_migration_to_a_copy_sends_only_memory_and_leaves_a_copy():
    with Datacenter.simulate(replicated("15m", 2, vms=[thick("500GiB")])) as dc:
        began_s = dc.now
        dc.vms["app"].migrate(to="h2")
        assert dc.now - began_s < 30
        assert used_gib(dc) == [500, 500]
        dc.fault("host_crash", "h2")
        dc.run("160s")
        assert (dc.vms["app"].host, dc.services["shop"].state) == ("h1", "up")


def test_a_host_without_a_copy_needs_the_disks():
    datacenter = replicated()
    datacenter["storage"]["local"][0]["hosts"] = ["h1", "h2"]
    with Datacenter.simulate(datacenter) as dc:
        with pytest.raises(Refused, match="no copy"):
            dc.vms["app"].migrate(to="h3")
        dc.hosts["h1"].enter_maintenance()
        assert dc.vms["app"].host == "h2"


def test_a_forecast_has_the_restart_and_the_age_of_the_copy():
    with Datacenter.simulate(replicated("15m")) as dc:
        dc.run("4m", skip_quiet=True)
        found = forecast_of(dc, "host_crash", "h1")
    assert found.services[0].lost_s == pytest.approx(142, abs=6)
    assert any("up to 4m" in cause for cause in found.causes)


def test_the_status_has_the_age_of_copies():
    with Datacenter.simulate(replicated("2m")) as dc:
        dc.run(150 - dc.now)
        [copies] = dc.status().copies
    assert (copies.datastore, copies.age_s) == ("zfs.h1", pytest.approx(30, abs=3))


def test_the_witness_is_shown():
    with Datacenter.simulate(two_node_vsan()) as dc:
        assert dc.datastores["vsan"].witness == "up"
        with dc.fault("partition", "arbiter"):
            dc.run(30)
            shown = dc.datastores["vsan"]
            assert (shown.witness, shown.condition) == ("missing", "degraded")
            with pytest.raises(Refused, match="witness"):
                dc.hosts["h2"].enter_maintenance()
        dc.run(30)
        assert dc.datastores["vsan"].condition == "healthy"


@pytest.mark.parametrize(
    ("first", "second", "stays_up"),
    rest_at_night([(WITNESS_LOST, H2_DIES, False), (H2_DIES, WITNESS_LOST, True)]),
)
def test_a_forecast_knows_who_has_the_votes(first, second, stays_up):
    with Datacenter.simulate(two_node_vsan()) as dc:
        dc.fault(*first)
        dc.run(120)
        found = forecast_of(dc, *second)
    assert found.unfinished is None
    assert [service.lost_s for service in found.services] == ([] if stays_up else [None, None])


def test_copies_outlast_a_resume(tmp_path):
    write_experiment(tmp_path, replicated("15m"), [])
    with site(load(str(tmp_path / "dc.yaml"))) as there:
        there.wait(30)
        state = WorldState.of(there.world)
    with resumed(state) as there:
        there.settle()
        death = Fault(FaultKind.HOST_CRASH, there.world.loop.now_s + 5, 9999, ("h1",))
        there.world.spawn(FaultRunner(there.world, [death]).run())
        there.wait(160)
        assert there.all_run()
        assert "vm.failover.from-copy" in [event.kind for event in events_since_resume(there)]
        assert there.finish() == []


def test_writes_that_were_lost_before_a_save_violate_nothing_after_the_resume(tmp_path):
    write_experiment(tmp_path, replicated("15m"), [])
    with site(load(str(tmp_path / "dc.yaml"))) as there:
        death = Fault(FaultKind.HOST_CRASH, there.world.loop.now_s + 10, 9999, ("h1",))
        there.world.spawn(FaultRunner(there.world, [death]).run())
        there.wait(170)
        state = WorldState.of(there.world)
    with resumed(state) as there:
        there.settle()
        assert there.all_run()
        assert there.finish() == []


def test_a_limit_below_the_interval_fails_with_both_losses(tmp_path):
    file = write_experiment(
        tmp_path, replicated("15m"), [crash("h1", 10)], 200, expectations=["rpo_s <= 5m"]
    )
    code, output = fusion("chaos", "run", file)
    assert code == 1
    assert "s measured, up to 15m possible because app is copied every 15m" in " ".join(
        output.split()
    )
    assert "copy app at least every 5m (storage.local.replication)" in " ".join(output.split())


def test_the_interval_is_no_limit_for_a_copy_whose_host_was_away(tmp_path):
    datacenter = replicated("1m", platform="none", clusters=[{"name": "main"}])
    datacenter["storage"]["local"][0]["hosts"] = ["h1", "h2"]
    faults = [crash("h2", 10, lasts=60), crash("h1", 90)]
    file = write_experiment(tmp_path, datacenter, faults, 180, expectations=["rpo_s <= 5m"])
    code, output = fusion("chaos", "run", file)
    assert code == 0
    assert "old; one is due every 1m, but needs both hosts" in " ".join(output.split())


def test_a_survey_and_a_study_restart_from_copies(tmp_path):
    write_experiment(tmp_path, replicated("15m", 2), [])
    file = str(tmp_path / "dc.yaml")
    harm = result_alone(surveyed_harm, file, "host h1 dies")
    assert (harm.lost_writes_s, harm.stuck) == (900, 0)
    _, output = fusion("study", file, "--lose", "host:h1", "--json")
    assert [loss["left_out"] for loss in json.loads(output)["losses"]] == [[]]


def test_a_survey_finds_that_replicated_vms_return_from_a_power_cut(tmp_path):
    write_experiment(tmp_path, replicated("15m", 2), [])
    harm = result_alone(surveyed_harm, str(tmp_path / "dc.yaml"), "site lab loses power")
    assert (harm.needs_operator, harm.lost_writes_s) == (False, 0)


@pytest.mark.parametrize(
    ("keys", "words"), [({"replication": "59s"}, "1m"), ({"hosts": "h1"}, "a single host")]
)
def test_mistakes(tmp_path, keys, words):
    datacenter = replicated()
    datacenter["storage"]["local"][0] |= keys
    write_experiment(tmp_path, datacenter, [])
    with pytest.raises(InvalidInput, match=f"replication.*{words}"):
        load(str(tmp_path / "dc.yaml"))


def test_a_volume_on_an_array_ends_the_copies_with_an_alarm():
    datacenter = replicated(hosts=2, vms=[thick("10GiB")])
    datacenter["storage"]["arrays"] = [
        {"name": "nas", "datastores": [{"name": "ds", "capacity": "1TiB"}]}
    ]
    with Datacenter.simulate(datacenter) as dc:
        dc.volumes.create(size="1GiB", datastore="ds").attach("app")
        dc.run(20)
        assert "vm.copy-failed" in kinds(dc)
        assert sum(used_gib(dc)) == 10


def test_the_source_of_a_linked_clone_stays_with_it():
    with Datacenter.simulate(replicated(hosts=2)) as dc:
        dc.vms["app"].clone("kid", linked=True)
        dc.run(70)
        dc.fault("host_crash", "h1")
        dc.run(200)
        assert "vm.failover.from-copy" not in kinds(dc)


def test_snapshots_after_the_copy_are_lost_with_the_disk():
    volumes = [{"size": "1GiB", "datastore": "zfs"}] * 2
    with Datacenter.simulate(replicated("2m", vms=[vm(volumes=volumes)])) as dc:
        earlier = dc.vms["app"].snapshot("earlier")
        dc.run(120)
        later = dc.vms["app"].snapshot("later")
        dc.volumes["vol-00000001"].snapshot("of-one-volume")
        dc.fault("disk_loss", "h1")
        dc.run(200)
        dc.vms["app"].stop()
        with pytest.raises(FusionError, match="doesn't have any of the snapshot's data"):
            later.restore()
        earlier.restore()


def test_the_loss_of_all_copies_raises_an_alarm():
    with Datacenter.simulate(replicated()) as dc:
        dc.fault("disk_loss", "h2")
        dc.run(70)
        assert "vm.copy-failed" not in kinds(dc)
        dc.fault("disk_loss", "h3")
        dc.run(20)
        assert "vm.copy-failed" in kinds(dc)


@pytest.mark.parametrize(
    ("failure", "sorts"),
    [
        ("host h1 dies", {"shop": Sort.OLD_COPY}),
        ("rack rack-1 loses power", {"shop": Sort.ONE_RACK, "post": Sort.ONE_RACK}),
    ],
)
def test_a_survey_blames_copies_only_for_the_vms_that_use_them(tmp_path, failure, sorts):
    datacenter = replicated("15m", 2, vms=[vm(), vm("mail", "h2")])
    post = {"name": "post", "needs": [{"all": "mail"}]}
    write_experiment(tmp_path, datacenter | {"services": [*datacenter["services"], post]}, [])
    reasons = result_alone(reasons_of_failure, str(tmp_path / "dc.yaml"), failure)
    assert {service: reason.sort for service, reason in reasons.items()} == sorts


def test_a_forecast_does_not_take_the_boot_of_a_host_for_a_rebuild():
    with Datacenter.simulate(two_node_vsan()) as dc:
        dc.fault(*WITNESS_LOST)
        dc.run(30)
        causes = forecast_of(dc, *H2_DIES, duration=60).causes
        assert any("is blocked" in cause for cause in causes)
        assert not any("rebuild" in cause for cause in causes)
