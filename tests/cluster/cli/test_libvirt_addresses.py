"""Addresses at which hosts answer clients of libvirt."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files.datacenter.loader import load
from cluster.live.run.libvirt_places import LibvirtPlaces, places_in
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import save_datacenter
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import a_run


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> RunState:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    folder = tmp_path / "run 1"
    folder.mkdir()
    save_datacenter(load("demo"), folder)
    return a_run("demo", 1, folder)


def test_address_of_a_host_without_the_vrm(run: RunState, fusion: Fusion) -> None:
    places = places_in(Path(run.folder) / "libvirt", ["cna-01"], {"cna-01": 17000})
    replace(run, libvirt=places).save()
    uri = f"qemu:///system?socket={run.folder.replace(' ', '%20')}/libvirt/cna-01"
    assert fusion("host", "show", "cna-01", "--libvirt").out == uri + "\n"
    assert json.loads(fusion("host", "show", "cna-01", "--libvirt", "--json").out) == {
        "host": "cna-01",
        "uri": uri,
        "tcp_uri": "qemu+tcp://127.0.0.1:17000/system",
    }


@pytest.mark.parametrize(
    ("host", "said"),
    [
        ("cna-1", "host 'cna-1' not found; did you mean cna-01?"),
        ("cna-01", "the hosts in demo don't serve the libvirt API; launch it with 'fusion up"),
    ],
)
def test_no_address(run: RunState, fusion: Fusion, host: str, said: str) -> None:
    shown = fusion("host", "show", host, "--libvirt")
    assert (shown.code, shown.out) == (2, "")
    assert said in shown.err


@pytest.mark.parametrize(
    "uri",
    [
        "qemu+tcp://cna-02/system",
        "qemu+ssh://root@cna-02:22/system",
        "qemu+tcp://127.0.0.1:17001/system",
        "qemu:///system?socket=/run/a%20folder/cna-02",
        "qemu+unix:///system?mode=direct&socket=/run/cna-02",
    ],
)
def test_clients_name_hosts_by_any_address(uri: str) -> None:
    places = LibvirtPlaces("/run", {"cna-01": 17000, "cna-02": 17001})
    assert places.host_at(uri) == "cna-02"


def test_sockets_of_a_deep_folder_are_elsewhere(tmp_path: Path) -> None:
    deep = tmp_path / ("a" * 60) / ("b" * 60)
    places = places_in(deep, ["cna-01"], {})
    folder = Path(places.folder)
    assert folder.stat().st_mode & 0o777 == 0o700
    assert len(str(places.socket("cna-01"))) < 100
    places.remove()
    assert not folder.exists()


def test_only_sockets_are_removed(tmp_path: Path) -> None:
    other = tmp_path / "notes"
    other.write_text("of somebody")
    LibvirtPlaces(str(tmp_path)).remove()
    LibvirtPlaces(str(tmp_path / "absent")).remove()
    assert other.exists()
