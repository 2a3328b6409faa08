"""Choice and reservation of consecutive free ports."""

import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster.live.run import port_registry, ports, ray_ports
from cluster.live.run.port_registry import PortRegistry
from fusion.errors import FusionError, InvalidInput, Refused

#: First port of this process: neither launches nor tests in other processes use the same.
OWN = 28000 + 100 * int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))


@pytest.fixture
def busy() -> Iterator[int]:
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind(("127.0.0.1", OWN + 50))
        server.listen()
        yield server.getsockname()[1]


@pytest.fixture(autouse=True)
def every_port_may_be_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "ephemeral_start", lambda: 65536)
    monkeypatch.setattr(ports, "FIRST_CHOICE", OWN)


def test_wanted_ports_are_consecutive() -> None:
    first = ports.choose(["probe"], None)["probe"]
    assert ports.choose(["a", "b"], first) == {"a": first, "b": first + 1}


def test_a_taken_port_is_named_with_its_purpose(busy: int) -> None:
    with pytest.raises(Refused, match=f"port {busy}, needed for cna-01, is in use"):
        ports.choose(["vrm", "cna-01"], busy - 1)


def test_a_reserved_port_counts_as_taken() -> None:
    first = ports.choose(["probe"], None)["probe"]
    with pytest.raises(Refused, match=f"port {first}, needed for vrm"):
        ports.choose(["vrm"], first, reserved=[first])
    assert ports.choose(["vrm"], None, reserved=[first])["vrm"] > first


def test_a_run_goes_around_a_taken_port(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "is_free", lambda port: port != OWN + 1)
    assert ports.choose(["a", "b", "c"], None) == {"a": OWN + 2, "b": OWN + 3, "c": OWN + 4}


def test_ports_stay_below_the_ephemeral_range(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "ephemeral_start", lambda: 17004)
    monkeypatch.setattr(ports, "is_free", lambda port: True)
    assert ports.choose(["a", "b"], 17002) == {"a": 17002, "b": 17003}
    with pytest.raises(InvalidInput, match="use at most 17002"):
        ports.choose(["a", "b"], 17003)
    with pytest.raises(Refused, match="hosts_per_process"):
        ports.choose(["a", "b", "c", "d", "e"], None)


def test_a_launcher_that_hangs_holds_up_no_other_for_ever(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(port_registry, "_TURN_S", 0.1)
    with (
        port_registry.choosing_ports(),
        pytest.raises(FusionError, match="another launcher has held"),
        port_registry.choosing_ports(),
    ):
        raise AssertionError
    with port_registry.choosing_ports():
        pass


def test_a_reservation_lasts_as_long_as_its_launcher(tmp_path: Path) -> None:
    here, another = PortRegistry(tmp_path), PortRegistry(tmp_path)
    here.reserve([17000, 17001])
    assert another.reserved() == [17000, 17001]
    here.release()
    assert another.reserved() == []


def test_the_reservation_of_a_killed_launcher_is_void(tmp_path: Path) -> None:
    reserve = (
        "import sys, time; from pathlib import Path;"
        "from cluster.live.run.port_registry import PortRegistry;"
        "PortRegistry(Path(sys.argv[1])).reserve([17000]); print('done', flush=True);"
        "time.sleep(600)"
    )
    with subprocess.Popen(
        [sys.executable, "-c", reserve, str(tmp_path)], stdout=subprocess.PIPE
    ) as launcher:
        assert launcher.stdout is not None
        assert launcher.stdout.readline() == b"done\n"
        assert PortRegistry(tmp_path).reserved() == [17000]
        launcher.kill()
    assert PortRegistry(tmp_path).reserved() == []
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("first_port", "on_ray_cluster", "chosen"),
    [(None, False, 17000), (None, True, 20000), (17000, True, 17000)],
)
def test_the_ports_of_ray_workers_are_avoided(first_port, on_ray_cluster, chosen, monkeypatch):
    monkeypatch.setattr(ports, "FIRST_CHOICE", 17000)
    monkeypatch.setattr(ports, "is_free", lambda port: True)
    monkeypatch.setattr(ray_ports, "raylets", list)
    avoided = ray_ports.left_to_ray(first_port, on_ray_cluster=on_ray_cluster)
    assert ports.choose(["vrm"], first_port, avoided) == {"vrm": chosen}


@pytest.mark.parametrize(("first_port", "is_avoided"), [(19999, False), (20000, True)])
def test_further_ports_stay_on_the_side_of_the_first_one(first_port, is_avoided):
    assert (17000 in ray_ports.left_to_ray(first_port, on_ray_cluster=True)) == is_avoided


@pytest.mark.parametrize(("last_port", "is_avoided"), [(19999, True), (16999, False), (0, False)])
def test_a_ray_that_the_launch_does_not_use_keeps_its_ports(last_port, is_avoided, monkeypatch):
    raylet = SimpleNamespace(command=f"raylet --max_worker_port={last_port} --node_manager_port=0")
    monkeypatch.setattr(ray_ports, "raylets", lambda: [raylet])
    assert (17000 in ray_ports.left_to_ray(None, on_ray_cluster=False)) == is_avoided


def test_programs_beside_runs_leave_room_for_ray_and_for_launches(monkeypatch):
    monkeypatch.setattr(ports, "FIRST_CHOICE", 17000)
    monkeypatch.setattr(ports, "is_free", lambda port: True)
    assert ray_ports.choose_beside_runs(["grafana"], [23000]) == {"grafana": 23001}
