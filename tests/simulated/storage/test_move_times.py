"""Moves of volumes take time for the data of ``used``, also in skipped time and during faults."""

import json

import pytest

from cluster import Datacenter
from tests.support.availability.cold_starts import estate, simulate, vm

RATE_MIB_S = 400
MOVE = {"at": 5, "move_volume": "app", "to": "new"}


def datacenter(used="40GiB", *, thin=True, names=("app",), across=True, start=True, **storage):
    old = {"name": "old", "capacity": "8TiB"} | ({"used": used} if used else {})
    new = {"name": "new", "capacity": "8TiB"}
    arrays = [{"name": "a", "datastores": [old]}, {"name": "b", "datastores": [new]}]
    arrays = arrays if across else [{"name": "a", "datastores": [old, new]}]
    volume = {"size": "3TiB" if thin else "80GiB", "datastore": "old", "thin": thin}
    vms = [vm(name, 2, volumes=[volume], start=start) for name in names]
    return estate("none", *vms, storage={"arrays": arrays} | storage, services=[])


def moved(folder, file, duration=300, faults=(), orders=(MOVE,), **keys):
    evidence = simulate(
        folder, file, faults, duration, orders=orders, expectations=["orders_s <= 1d"], **keys
    )
    assert not evidence.run.violations
    return evidence


def seconds(gib, rate_mib_s=RATE_MIB_S):
    return gib * 1024 / rate_mib_s


@pytest.mark.parametrize(
    ("file", "lasts_s"),
    [
        (datacenter(), seconds(40)),
        (datacenter(across=False), seconds(40)),
        (datacenter(start=False), seconds(40)),
        (datacenter(thin=False), seconds(80)),
        (datacenter(move_rate="200MiB/s"), seconds(40, 200)),
        (datacenter(None), 0),
        (datacenter(None, thin=False), 0),
    ],
)
def test_a_move_is_charged_for_the_data_in_use(tmp_path, file, lasts_s):
    evidence = moved(tmp_path, file)
    assert evidence.run.outcomes["orders_s"] == pytest.approx(lasts_s, abs=1.5)
    is_assumed = lasts_s > 0 and "move_rate" not in file["storage"]
    assert any("storage.move_rate" in it.text for it in evidence.caveats) == is_assumed


def test_a_thick_volume_keeps_its_data_for_the_way_back(tmp_path):
    orders = MOVE, MOVE | {"at": 250, "to": "old"}
    run = moved(tmp_path, datacenter(thin=False), 500, orders=orders).run
    assert [it.ended_s - it.at_s for it in run.orders] == pytest.approx([seconds(80)] * 2, abs=2)


def test_the_moves_of_an_evacuation_share_the_rate_and_skip_quiet_time(tmp_path):
    file = datacenter("2TiB", names=[f"app{number}" for number in range(6)])
    run = moved(tmp_path, file, 7200, orders=[{"at": 5, "do": "datastore evacuate old"}]).run
    assert run.outcomes["orders_s"] == pytest.approx(seconds(2048), abs=10)
    assert run.left_out.skipped_s > 6600


def test_a_move_of_more_than_an_hour_needs_no_skips(tmp_path):
    file = datacenter("1600GiB") | {"heartbeat": {"interval": "20s"}}
    evidence = moved(tmp_path, file, 4500, exact=True, look=60)
    assert evidence.run.outcomes["orders_s"] == pytest.approx(seconds(1600), abs=2)


def test_skips_do_not_change_the_end_of_a_move(tmp_path):
    skipping, exact = (moved(tmp_path, datacenter(), exact=it).run for it in (False, True))
    assert any(to_s < seconds(40) for _, to_s in skipping.left_out.skips)
    assert skipping.outcomes["orders_s"] == pytest.approx(exact.outcomes["orders_s"], abs=0.1)


@pytest.mark.parametrize(
    "fault",
    [
        {"kind": "vrm_crash", "at": 50, "lasts": 20},
        {"kind": "array_hang", "at": 50, "lasts": 20, "targets": "a"},
        {"kind": "array_crash", "at": 50, "lasts": 20, "targets": "b"},
    ],
)
def test_a_short_fault_delays_a_move(tmp_path, fault):
    run = moved(tmp_path, datacenter(), faults=[fault]).run
    assert run.outcomes["orders_s"] == pytest.approx(seconds(40) + 20, abs=8)


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ({"kind": "host_crash", "at": 50, "targets": "h1"}, "was lost on host h1"),
        ({"kind": "array_crash", "at": 50, "lasts": 40, "targets": "b"}, "storage b"),
        ({"kind": "partition", "at": 50, "lasts": 40, "targets": "h1", "peers": "b"}, "storage b"),
    ],
)
def test_a_lost_host_or_array_undoes_a_move(tmp_path, fault, reason):
    run = moved(tmp_path, datacenter(), faults=[fault]).run
    (order,) = run.orders
    assert order.outcome == "failed"
    assert reason in order.refused
    assert all(each.total_s(run.lasted_s) < 20 for each in run.downtimes)


def test_a_host_goes_on_copying_while_the_vrm_misses_an_array(tmp_path):
    cut = {"kind": "partition", "at": 20, "lasts": 40, "targets": "vrm", "peers": "b"}
    run = moved(tmp_path, datacenter(), faults=[cut]).run
    assert run.outcomes["orders_s"] == pytest.approx(seconds(40), abs=1.5)


@pytest.mark.parametrize("across", [True, False])
def test_a_target_that_fills_up_undoes_a_move(tmp_path, across):
    fill = {"kind": "full_datastore", "at": 50, "targets": "new"}
    run = moved(tmp_path, datacenter(across=across), faults=[fill]).run
    (order,) = run.orders
    assert (order.lacks_room, order.ended_s) == (True, pytest.approx(52, abs=2))
    assert not run.downtimes


@pytest.mark.parametrize("across", [True, False])
def test_a_move_may_outlast_the_experiment(tmp_path, across):
    evidence = moved(tmp_path, datacenter("400GiB", across=across))
    assert evidence.verdict.judgement == "inconclusive"


@pytest.mark.parametrize("across", [True, False])
def test_a_move_can_be_cancelled_during_its_copy(tmp_path, across):
    path = tmp_path / "dc.yaml"
    path.write_text(json.dumps(datacenter(across=across)))
    with Datacenter.simulate(path) as dc:
        (volume,) = dc.volumes
        task = volume.migrate("new", wait=False)
        dc.run(50)
        assert 45 <= task.progress_percent <= 50
        task.cancel()
        dc.run(5)
        assert (task.status, volume.datastore) == ("cancelled", "old")
