"""Port list, trace, status and console agree with what clients get, however a port is closed."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from cluster import Datacenter

NIC = {"port_group": "web"}
VM = {"vcpus": 1, "memory": "1GiB", "boot": "2s"}
FILE: dict[str, Any] = {
    "hosts": [
        {"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB", "rack": "r1"},
    ],
    "networks": {
        "port_groups": [{"name": "web", "subnet": "web"}, {"name": "db", "subnet": "db"}],
        "subnets": [
            {"name": "web", "vlan": 10, "network": "10.0.10.0/24"},
            {"name": "db", "vlan": 20, "network": "10.0.20.0/24"},
        ],
        "physical_switches": [
            {"name": "core"},
            {"name": "r1", "racks": ["r1"], "connected_to": ["core"], "vlans": "0-99"},
        ],
    },
    "vms": [
        VM | {"name": "web-1", "initial_host": "h1", "nics": [NIC]},
        VM | {"name": "web-2", "initial_host": "h2", "nics": [NIC]},
        VM | {"name": "db", "initial_host": "h1", "nics": [{"port_group": "db"}, NIC]},
    ],
    "clients": [{"vms": "all", "every": "500ms"}],
}

Step = Callable[[Datacenter], object]


def close_group(dc: Datacenter) -> None:
    dc.net.port_groups["web"].set(up=False)


def open_group(dc: Datacenter) -> None:
    dc.net.port_groups["web"].set(up=True)


def close_port(name: str) -> Step:
    return lambda dc: dc.net.ports[name].close()


def open_port(name: str) -> Step:
    return lambda dc: dc.net.ports[name].open()


def cut_off_h1(dc: Datacenter) -> None:
    dc.fault("partition", "h1", planes=["management"])


def lose_replies_to_h1(dc: Datacenter) -> None:
    dc.fault("partition", "h1", planes=["management"], direction="in")


def heal(dc: Datacenter) -> None:
    for fault in dc.faults:
        fault.heal()


def restart_vrm(dc: Datacenter) -> None:
    with dc.fault("vrm_crash"):
        dc.run(3)


def move_to_uncarried_vlan(dc: Datacenter) -> None:
    dc.net.ports["web-1"].set(port_group=dc.net.port_groups.add("far", vlan=500))


@dataclass(frozen=True)
class Case:
    """``blocked`` has the states of the first ports that aren't up after ``steps``."""

    steps: list[Step]
    blocked: dict[str, str]
    out_of_sync: tuple[str, ...] = ()


GROUP = {"web-1": "group-down", "web-2": "group-down"}
CASES = {
    "port": Case([close_port("web-1")], {"web-1": "down"}),
    "port reopened": Case([close_port("web-1"), open_port("web-1")], {}),
    "first of two NICs": Case([close_port("db.0")], {"db": "down"}),
    "second of two NICs": Case([close_port("db.1")], {}),
    "group": Case([close_group], GROUP),
    "group reopened": Case([close_group, open_group], {}),
    "group, then a migration": Case([close_group, lambda dc: dc.vms["web-1"].migrate("h3")], GROUP),
    "group, then a reboot": Case([close_group, lambda dc: dc.vms["web-1"].reboot()], GROUP),
    "group, then a host crash": Case([close_group, lambda dc: dc.hosts["h2"].crash()], GROUP),
    "group, then a VRM restart": Case([close_group, restart_vrm], GROUP),
    "start in a closed group": Case(
        [lambda dc: dc.vms["web-1"].stop(), close_group, lambda dc: dc.vms["web-1"].start()], GROUP
    ),
    "mirror": Case([lambda dc: dc.net.mirrors.add("db.0", to="web-1")], {"web-1": "mirror-only"}),
    "VLAN not carried": Case([move_to_uncarried_vlan], {"web-1": "vlan-not-carried"}),
    "only uplink down": Case(
        [lambda dc: dc.fault("uplink_down", "h2.eth0")], {"web-2": "no-uplink"}
    ),
    "uplink back": Case([lambda dc: dc.fault("uplink_down", "h2.eth0"), heal], {}),
    "closed_port": Case([lambda dc: dc.fault("closed_port", "web-1")], {"web-1": "down"}),
    "wrong_vlan": Case(
        [lambda dc: dc.fault("wrong_vlan", "web-1", vlan=20)], {"web-1": "wrong-vlan"}
    ),
    "wrong_vlan that is right": Case([lambda dc: dc.fault("wrong_vlan", "web-1", vlan=10)], {}),
    "wrong_vlan healed": Case([lambda dc: dc.fault("wrong_vlan", "web-1", vlan=20), heal], {}),
    "blocked_clients": Case(
        [lambda dc: dc.fault("blocked_clients", "web-1")], {"web-1": "blocks-clients"}
    ),
    "cut off without a change": Case([cut_off_h1], {}),
    "host misses the closing": Case([cut_off_h1, close_group], {"web-2": "group-down"}, ("h1",)),
    "host misses the reopening": Case(
        [close_group, cut_off_h1, open_group], {"web-1": "group-down"}, ("h1",)
    ),
    "host misses a closed port": Case([cut_off_h1, close_port("web-1")], {}, ("h1",)),
    "host misses a reopened port": Case(
        [close_port("web-1"), cut_off_h1, open_port("web-1")],
        {"web-1": "down"},
        ("h1",),
    ),
    "host misses the closing, VRM restarts": Case(
        [cut_off_h1, close_group, restart_vrm], {"web-2": "group-down"}, ("h1",)
    ),
    "host misses a reopened port, VRM restarts": Case(
        [close_port("web-1"), cut_off_h1, open_port("web-1"), restart_vrm],
        {"web-1": "down"},
        ("h1",),
    ),
    "cut off, VRM restarts, no change missed": Case([close_group, cut_off_h1, restart_vrm], GROUP),
    "only replies are lost": Case(
        [lose_replies_to_h1, close_group], {"web-2": "group-down"}, ("h1",)
    ),
    "host catches up": Case([cut_off_h1, close_group, heal], GROUP),
    "dead host": Case([lambda dc: dc.hosts["h3"].crash(), close_group], GROUP),
    "host that is off": Case([lambda dc: dc.hosts["h3"].off(), close_group], GROUP),
}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE, seed=1) as dc:
        dc.run(5)
        yield dc


def unanswered(dc: Datacenter) -> set[str]:
    """Return the VMs whose clients get no answer in the next seconds."""
    before = {client.name: client.answered for client in dc.clients}
    dc.run(5)
    return {client.vm for client in dc.clients if client.answered == before[client.name]}


@pytest.mark.parametrize("name", CASES)
def test_all_views_agree_with_clients(dc: Datacenter, name: str) -> None:
    case = CASES[name]
    for step in case.steps:
        step(dc)
        dc.run(20)

    assert unanswered(dc) == case.blocked.keys()

    for vm in dc.vms:
        port = dc.net.ports[f"{vm.name}.0"]
        assert port.state == case.blocked.get(vm.name, "up")
        assert port.out_of_sync == (port.host in case.out_of_sync)
        trace = dc.net.trace("client", port, port=80)
        assert trace.reached == (vm.name not in case.blocked) == (trace.dropped is None)
        assert trace.out_of_sync_hosts == ([port.host] if port.out_of_sync else [])
    status = dc.status()
    assert {account.name for account in status.accounts} == case.blocked.keys()
    for account in status.accounts:
        assert (account.phases[-1].cause, account.phases[-1].vm) == ("no-network", account.name)
    assert "no-answer" not in {phase.cause for each in dc.outages() for phase in each.phases}
    assert tuple(host.name for host in status.hosts if host.out_of_sync) == case.out_of_sync
    assert tuple(dc.net.out_of_sync_hosts) == case.out_of_sync
    said = [
        problem.text for problem in status.health.problems if "out of sync with" in problem.text
    ]
    assert len(said) == len(case.out_of_sync)


@pytest.mark.parametrize(
    "disturb",
    [
        lambda dc: None,
        restart_vrm,
        lambda dc: dc.fault("vrm_hang", duration=10) and dc.run(10),
        lambda dc: dc.hosts["h3"].reboot(wait=False),
        lambda dc: dc.hosts["h3"].crash(),
        lambda dc: dc.hosts.add("h4", like="h3", wait=False),
    ],
    ids=["nothing", "VRM restart", "VRM hang", "host reboot", "host crash", "new host"],
)
def test_ordinary_changes_never_show_a_host_out_of_sync(dc: Datacenter, disturb: Step) -> None:
    close_group(dc)
    disturb(dc)
    for turn in range(80):
        dc.run(0.25)
        assert dc.net.out_of_sync_hosts == []
        if 20 < turn < 60:
            dc.net.port_groups["web"].set(up=turn % 2 == 0)


def test_a_host_stays_marked_if_the_vrm_dies_right_after_the_change(dc: Datacenter) -> None:
    cut_off_h1(dc)
    close_group(dc)
    restart_vrm(dc)
    dc.run(10)

    assert dc.net.out_of_sync_hosts == ["h1"]


def test_a_standby_vrm_knows_what_a_host_has() -> None:
    with Datacenter.simulate(FILE | {"vrm": {"standby": True}}, seed=1) as dc:
        cut_off_h1(dc)
        close_group(dc)
        dc.run(10)
        generation = dc.status().vrm.generation
        dc.fault("vrm_node_crash", "vrm-1")
        dc.run(30)

        assert dc.status().vrm.generation > generation
        assert dc.net.out_of_sync_hosts == ["h1"]
        assert [dc.net.ports[vm].state for vm in ("web-1", "web-2")] == ["up", "group-down"]


def test_clients_that_ask_seldom_leave_nothing_unexplained() -> None:
    with Datacenter.simulate(FILE | {"clients": [{"vms": "all", "every": "10s"}]}, seed=1) as dc:
        dc.run(27)
        close_group(dc)
        dc.run(35)
        open_group(dc)
        for _ in range(10):
            dc.run(2)
            assert {phase.cause for each in dc.outages() for phase in each.phases} == {"no-network"}


def with_traffic(sender: str) -> dict[str, Any]:
    return FILE | {
        "traffic": [{"name": "sql", "from": sender, "to": "db", "port": 5432, "every": "500ms"}],
        "services": [{"name": "shop", "needs": [{"any": "db", "over": "sql"}]}],
    }


@pytest.mark.parametrize(
    ("sender", "steps", "reached"),
    [
        ("web-1", [cut_off_h1, close_group], True),
        ("web-2", [cut_off_h1, close_group], False),
        ("web-1", [close_group, cut_off_h1, open_group], False),
        ("web-2", [close_group, cut_off_h1, open_group], False),
    ],
)
def test_a_trace_between_vms_agrees_with_their_requests(
    sender: str, steps: list[Step], reached: bool
) -> None:
    with Datacenter.simulate(with_traffic(sender), seed=1) as dc:
        for step in steps:
            step(dc)
            dc.run(15)

        trace = dc.net.trace(sender, "db.0", port=5432)
        assert (dc.services["shop"].state == "up") == trace.reached == reached
        assert trace.out_of_sync_hosts == ["h1"]


def deny_web_2(dc: Datacenter) -> None:
    dc.net.ports["web-2"].set(security_group=[dc.net.security_groups.add("nobody")])


def allow_web_2(dc: Datacenter) -> None:
    dc.net.ports["web-2"].set(security_group=[])


def move_web_2(dc: Datacenter) -> None:
    dc.vms["web-2"].migrate("h3")


REOPENED = [close_port("web-2"), cut_off_h1, open_port("web-2")]
FAR_PORT_CHANGES = {
    "closed": [cut_off_h1, close_port("web-2")],
    "closed and reopened": [cut_off_h1, close_port("web-2"), open_port("web-2")],
    "reopened": REOPENED,
    "reopened, VRM restarts": [*REOPENED, restart_vrm],
    "reopened during a lag, VRM restarts": [
        *REOPENED[:2],
        close_port("db.1"),
        *REOPENED[2:],
        restart_vrm,
    ],
    "reopened and moved": [*REOPENED, move_web_2],
    "reopened, host catches up": [*REOPENED, heal],
    "denied": [cut_off_h1, deny_web_2],
    "allowed again": [deny_web_2, cut_off_h1, allow_web_2],
}


@pytest.mark.parametrize(("sender", "receiver"), [("web-1", "web-2"), ("web-2", "web-1")])
@pytest.mark.parametrize("name", FAR_PORT_CHANGES)
def test_a_trace_follows_what_a_host_knows_of_a_port_elsewhere(name, sender, receiver) -> None:
    traffic = {"name": "sql", "from": sender, "to": receiver, "port": 5432, "every": "500ms"}
    service = {"name": "shop", "needs": [{"any": receiver, "over": "sql"}]}
    with Datacenter.simulate(FILE | {"traffic": [traffic], "services": [service]}, seed=1) as dc:
        dc.run(5)
        for step in FAR_PORT_CHANGES[name]:
            step(dc)
            dc.run(15)

        trace = dc.net.trace(sender, receiver, port=5432)
        assert trace.reached == (dc.services["shop"].state == "up")
        if name == "closed":  # h1 never heard of that
            assert trace.dropped == "Dropped at web-2: its port is closed."


def test_a_broadcast_skips_ports_that_an_outdated_host_keeps_closed(dc: Datacenter) -> None:
    dc.vms["db"].migrate("h3")
    for step in (close_group, cut_off_h1, open_group):
        step(dc)
        dc.run(15)

    assert dc.net.trace("web-2", "broadcast").ports == ["gateway", "db.1"]


def test_a_closed_sender_is_the_cause_and_not_its_receiver() -> None:
    with Datacenter.simulate(with_traffic("web-2"), seed=1) as dc:
        dc.run(5)
        close_group(dc)
        dc.run(15)

        phases = dc.services["shop"].account().phases
        assert [(phase.cause, phase.vm) for phase in phases] == [("no-network", "web-2")]
