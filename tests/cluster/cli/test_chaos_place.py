"""Live experiments run in a datacenter that is as they want it, and never in another one."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from cluster.cli.chaos import launch
from cluster.cli.chaos.live_options import LiveOptions
from cluster.files import datacenter as datacenter_file
from cluster.tools.chaos.file import Loaded, load
from cluster.tools.chaos.live.clients import choose_clients
from fusion.spec import ClientSpec, Datacenter, Durability


@pytest.fixture
def experiment() -> Loaded:
    return load("one-host-of-eight-dies")


def place(
    monkeypatch: pytest.MonkeyPatch, loaded: Loaded, *running: Datacenter, **options: Any
) -> launch._Place:
    """Return the place of an experiment while ``running`` are up, at speed 1."""
    by_name = {each.name: each for each in running}
    states = [
        SimpleNamespace(
            world="live",
            phase="up",
            datacenter=name,
            folder=name,
            speed=1.0,
            launched_at=0.0,
            check_version=lambda: None,
            cabling=None,
            launcher=None,
        )
        for name in by_name
    ]
    monkeypatch.setattr(launch, "running", lambda: states)
    monkeypatch.setattr(launch.processes, "alive", lambda _: True)
    monkeypatch.setattr(launch, "load_datacenter", lambda folder: by_name[folder.name])
    return launch._place_of(loaded, LiveOptions(**options))


def test_the_running_datacenter_is_used_if_it_is_the_same(
    monkeypatch: pytest.MonkeyPatch, experiment: Loaded
) -> None:
    found = place(monkeypatch, experiment, experiment.datacenter, speed=1.0)
    assert (found.name, found.why) == ("demo", "")
    assert found.run is not None
    assert place(monkeypatch, experiment) == launch._Place("demo")


def test_another_one_is_launched_beside_a_datacenter_that_differs(
    monkeypatch: pytest.MonkeyPatch, experiment: Loaded
) -> None:
    demo = datacenter_file.load("demo")
    assert place(monkeypatch, experiment, demo).run is not None, "clients are added"
    smaller = replace(demo, hosts=demo.hosts[1:])
    found = place(monkeypatch, experiment, smaller)
    assert found == launch._Place("demo-2", None, "differs from the experiment in its hosts")
    second = replace(demo, name="demo-2")
    assert place(monkeypatch, experiment, smaller, second).name == "demo-3"
    silent = replace(demo, clients=())
    assert (
        place(monkeypatch, experiment, silent).why == "differs from the experiment in its clients"
    )
    same = experiment.datacenter
    assert place(monkeypatch, experiment, same, speed=2.0).why == "is running at speed 1"
    assert (
        place(monkeypatch, experiment, same, netns=True).why
        == "is running without network namespaces"
    )


def test_running_clients_are_used_and_missing_ones_are_added(experiment: Loaded) -> None:
    running = datacenter_file.load("demo").clients  # of web and db, twice a second
    choice = choose_clients(experiment.datacenter.clients, running, "case")
    assert choice.clients[: len(running)] == running
    assert choice.rows == (*range(len(running)), *[-1] * 16)
    assert {client.vm[:5] for client in choice.missing} == {"batch", "build"}
    assert all(client.name.startswith("case-") for client in choice.missing)
    quick = tuple(replace(client, every_s=0.1) for client in running[:2])
    assert choose_clients(quick, running, "case").missing == tuple(
        replace(client, name=f"case-{client.name}") for client in quick
    )


def test_a_launched_datacenter_has_the_clients_of_the_experiment() -> None:
    demo = datacenter_file.load("demo")
    special = ClientSpec(
        *("shop-web-01", "web-01", 0.25, 3.0, 512, Durability.RAM), port=8080, overwrites=True
    )
    clients = (special, *demo.clients)
    written = launch.client_entries(clients)
    assert datacenter_file.load("demo", replaced={"clients": written}).clients == clients
