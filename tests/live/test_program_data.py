"""``DATA`` follows the first volume of its VM: snapshots, clones, refusals and saved states."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.programs.places import ProgramPlaces
from fusion.errors import FusionError, InvalidInput, Refused
from tests.support.launches.live_launch import becomes, eventually
from tests.support.programs.network_peers import Peers, launched_peers

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

#: Counts in two files, one after the other, in the folder that its configuration names.
WRITER = """
import os, pathlib, time
folder = pathlib.Path(pathlib.Path("configuration").read_text())
with (folder / "boots").open("a") as boots:
    boots.write(os.environ["VM"] + " ")
files = [os.open(folder / name, os.O_WRONLY | os.O_CREAT) for name in ("first", "second")]
for count in range(10**9):
    for file in files:
        os.pwrite(file, b"%9d" % count, 0)
    time.sleep(0.002)
"""
VM = {"vcpus": 1, "mhz": 1000, "memory": "256MiB", "boot": "100ms", "shutdown": "100ms"}
PROGRAM = {"run": [sys.executable, "-I", "-S", "-c", WRITER], "files": {"configuration": "${DATA}"}}
FILE = {
    "datacenter": "folders",
    "heartbeat": {"interval": "500ms", "misses": 10},
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "vms": [{"name": "db-{}", "count": 3, "program": PROGRAM, **VM}, {"name": "model", **VM}],
}


@pytest.fixture(scope="module")
def peers(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Peers]:
    with launched_peers(tmp_path_factory.mktemp("folders"), FILE) as launched:
        yield launched


def boots(folder: Path) -> list[str]:
    return (folder / "boots").read_text().split() if (folder / "boots").exists() else []


def count(folder: Path, name: str = "first") -> int:
    return int((folder / name).read_text() or 0) if (folder / name).exists() else 0


def counts_on(folder: Path) -> None:
    before = count(folder)
    eventually("further writes", lambda: count(folder) != before)


def copies(places: ProgramPlaces) -> list[Path]:
    return [*places.folder.glob("snapshots/*/*")]


def test_a_snapshot_has_one_instant_and_a_restore_boots_from_it(peers: Peers) -> None:
    vm, places = peers.dc.vms["db-1"], peers.supervisor.places
    data = places.data("db-1")
    counts_on(data)
    (data / "note").write_text("before")
    snapshot = vm.snapshot("then", memory=True)
    (copy,) = copies(places)
    assert count(copy) - count(copy, "second") in (0, 1)
    counts_on(data)
    assert boots(data) == ["db-1"]

    (data / "note").write_text("after")
    (data / "later").touch()
    snapshot.restore()
    becomes(lambda: boots(data), ["db-1"] * 2)
    assert ((data / "note").read_text(), (data / "later").exists()) == ("before", False)

    vm.stop()
    (data / "note").write_text("stopped")
    at_rest = vm.snapshot("at-rest")
    snapshot.restore(without_memory=True)
    assert ((data / "note").read_text(), boots(data)) == ("before", ["db-1"])
    at_rest.restore()
    assert (data / "note").read_text() == "stopped"
    vm.start()
    snapshot.delete()
    at_rest.delete()
    assert copies(places) == []


def test_a_clone_runs_the_program_on_a_copy_and_is_deleted_with_it(peers: Peers) -> None:
    dc, places = peers.dc, peers.supervisor.places
    counts_on(places.data("db-2"))
    with pytest.raises(InvalidInput, match="also used as the hostname"):
        dc.vms["db-2"].clone("副本")
    clone = dc.vms["db-2"].clone("twin", start=True)
    becomes(lambda: boots(places.data("twin")), ["db-2", "twin"])
    assert boots(places.data("db-2")) == ["db-2"]
    with pytest.raises(Refused, match="has a real program"):
        clone.export(places.run_folder / "twin.export")
    clone.snapshot("own")
    clone.stop("force")
    clone.delete()

    template = dc.templates.create("image", "db-3")
    clone = template.deploy("twin", linked=True, start=True)  # the name is free again
    becomes(lambda: boots(places.data("twin")), ["db-3", "twin"])
    with pytest.raises(Refused, match="create a new template"):
        template.update("model")
    clone.stop("force")
    clone.delete()
    template.delete()
    becomes(lambda: (copies(places), places.data("twin").exists()), ([], False))
    assert not places.data(dc.vms["model"].clone("plain").name).exists()


def test_a_clone_that_is_deleted_at_once_leaves_no_data(peers: Peers) -> None:
    # The supervisor gets two lists of VMs a second, so most of these clones are in none.
    template = peers.dc.templates.create("brief", "db-3")
    for _ in range(4):
        clone = template.deploy("mayfly", linked=True)
        data = peers.supervisor.places.data("mayfly")
        assert data.exists()
        clone.delete()
        becomes(data.exists, False, within_s=20)
    template.delete()
    becomes(lambda: copies(peers.supervisor.places), [])


def test_an_order_whose_copy_fails_changes_nothing(peers: Peers) -> None:
    vm, places = peers.dc.vms["db-2"], peers.supervisor.places
    snapshot, data = vm.snapshot("good", memory=True), places.data("db-2")
    (copy,) = copies(places)
    aside = copy.parent.rename(copy.parent.with_name("aside"))
    copy.parent.touch()  # in place of the folder
    for order in (
        lambda: vm.snapshot("bad"),
        snapshot.restore,
        lambda: vm.clone("none", from_snapshot="good"),
    ):
        with pytest.raises(FusionError, match="can't copy VM db-2's DATA"):
            order()
    copy.parent.unlink()
    aside.rename(copy.parent)
    becomes(lambda: [each.name for each in vm.snapshots], ["good"])
    assert "none" not in peers.dc.vms
    assert not places.data("none").exists()
    counts_on(data)
    assert boots(data) == ["db-2"]
    snapshot.delete()


def test_orders_that_would_separate_it_from_its_volume_are_refused(peers: Peers) -> None:
    dc, vm = peers.dc, peers.dc.vms["db-3"]
    (first,) = dc.volumes.where(vm=vm)
    shared = dc.volumes.create("common", size="1GiB", shared=True)
    vm.stop()
    for order in (
        first.detach,
        lambda: first.snapshot("alone"),
        lambda: dc.volumes.create("copy", source=vm),
        lambda: shared.attach(vm),
    ):
        with pytest.raises(Refused, match="has a real program, so"):
            order()
    vm.start()
    further = dc.volumes.create("further", size="1GiB")
    further.attach(vm)
    further.snapshot("alone")
    further.detach()


def test_saved_states_have_it_with_clones_and_snapshots(peers: Peers, tmp_path: Path) -> None:
    dc, data = peers.dc, peers.supervisor.places.data("db-1")
    (data / "note").write_text("in the snapshot")
    dc.vms["db-1"].snapshot("kept")
    dc.vms["db-1"].clone("heir", start=True)
    (data / "note").write_text("in the state")
    (data / "own.sqlite").symlink_to("nowhere")
    dc.save_state(tmp_path / "first")
    counts_on(data)

    with pytest.raises(Refused, match="run_programs=True"):
        Datacenter.simulate(tmp_path / "first")
    with Datacenter.simulate(tmp_path / "first", run_programs=True) as resumed:
        places = ProgramPlaces(resumed._driver.run_folder)
        there = places.data("db-1")
        becomes(lambda: boots(there), [*boots(data), "db-1"])
        assert (there / "note").read_text() == "in the state"
        assert (there / "own.sqlite").readlink() == Path("nowhere")
        counts_on(places.data("heir"))
        vm = resumed.vms["db-1"]
        vm.stop()
        vm.snapshots["kept"].restore()
        vm.start()
        counts_on(there)
        assert (there / "note").read_text() == "in the snapshot"
        resumed.save_state(tmp_path / "second")

    with (tmp_path / "second" / "programs.tar").open("ab") as archive:
        archive.write(b"damage")
    with pytest.raises(Refused, match=r"programs\.tar has changed since it was saved"):
        Datacenter.simulate(tmp_path / "second", run_programs=True)


def test_a_host_that_dies_during_a_copy_leaves_everything_whole(peers: Peers) -> None:
    vm, places = peers.dc.vms["db-2"], peers.supervisor.places
    data, before = places.data("db-2"), copies(places)
    (data / "many").mkdir()
    for number in range(3000):
        (data / "many" / str(number)).touch()
    task = vm.snapshot("last", memory=True, wait=False)
    eventually("the copy", lambda: copies(places) != before, every_s=0.002)
    with peers.dc.fault("reboot", vm.host), suppress(FusionError):
        task.wait()
    becomes(lambda: boots(data), ["db-2"] * 2)
    counts_on(data)
    becomes(lambda: len(copies(places)), len(before) + len(vm.snapshots))
    for folder in (data, *set(copies(places)) - set(before)):
        assert len([*(folder / "many").iterdir()]) == 3000
