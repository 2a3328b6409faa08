"""Documents of the page become calls of the VRM, and refusals become sentences."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster.api.worlds.simulated_deployment import connect_to
from cluster.frontends.accounts.rights import Right
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.console.access import Visitor
from cluster.tools.console.dispatcher import RequestDispatcher
from cluster.tools.console.documents import read_document
from cluster.tools.console.offers import host_offers, vm_offers
from cluster.tools.console.orders import ORDERS
from cluster.tools.console.page_connection import Away
from fusion.errors import FusionError, InvalidInput, NotFound
from fusion.hosts.states import HostState
from fusion.vms.states import VmState
from tests.browser.datacenters import halle

ALL = Visitor("ada", frozenset(Right))


class Operator:
    """Sends documents to the dispatcher of a simulated datacenter."""

    def __init__(self, world: SimulatedWorld) -> None:
        self.world = world
        connection = connect_to(world, world.network("operator"), world.clock, "console")
        self._dispatcher = RequestDispatcher(connection)
        self._number = 0

    def ask(self, do: str, visitor: Visitor = ALL, **document: object) -> dict:
        if do in ORDERS:
            self._number += 1
            document.setdefault("request", f"request-{self._number}")
        return self.world.run(self._dispatcher.answer({"do": do, **document}, visitor))

    def wait(self, duration_s: float) -> None:
        self.world.run_until(self.world.loop.now_s + duration_s)

    def vm(self, name: str) -> dict:
        return self.ask("vm.look", vm=name)

    def host(self, name: str) -> dict:
        return self.ask("host.look", host=name)


@pytest.fixture(scope="module")
def operator(tmp_path_factory) -> Iterator[Operator]:
    """An operator of a datacenter that all tests change."""
    with SimulatedWorld(halle(tmp_path_factory.mktemp("halle")), seed=1) as world:
        world.launch()
        world.run_until(30)
        yield Operator(world)


def test_a_vm_lives_through_all_its_states(operator: Operator) -> None:
    steps = (
        ("vm.pause", "paused"),
        ("vm.resume", "running"),
        ("vm.hibernate", "hibernated"),
        ("vm.wake", "running"),
        ("vm.reboot", "running"),
        ("vm.force-stop", "stopped"),
        ("vm.start", "running"),
        ("vm.stop", "stopped"),
    )
    for do, state in steps:
        assert do in operator.vm("web-01")["offers"]
        (task,) = operator.ask(do, vm="web-01")["tasks"]
        assert task["about"] == "web-01"
        operator.wait(45)
        assert operator.vm("web-01")["state"] == state, do
    operator.ask("vm.delete", vm="web-01")
    with pytest.raises(NotFound, match="web-01"):
        operator.vm("web-01")


def test_a_repeated_order_is_carried_out_once(operator: Operator) -> None:
    first = operator.ask("vm.migrate", vm="web-02", request="again")
    operator.wait(20)
    host = operator.vm("web-02")["host"]
    assert (
        operator.ask("vm.migrate", vm="web-02", request="again")["tasks"][0]["id"]
        == (first["tasks"][0]["id"])
    )
    operator.wait(20)
    assert operator.vm("web-02")["host"] == host


def test_a_plan_says_what_a_migration_needs_and_what_prevents_it(operator: Operator) -> None:
    plan = operator.ask("vm.plan-migration", vm="db-01", host="cna-06")
    assert plan["destination"] == "cna-06"
    assert all(check["passed"] for check in plan["checks"])
    assert plan["forecast"]["duration_s"] > 0
    here = operator.ask("vm.plan-migration", vm="db-01", host=plan["source"])
    assert any(check["reason"] for check in here["checks"] if not check["passed"])


def test_a_host_is_emptied_and_used_again(operator: Operator) -> None:
    assert operator.host("cna-05")["vms"]
    operator.ask("host.enter-maintenance", host="cna-05", vms="migrate")
    operator.wait(60)
    assert operator.host("cna-05")["vms"] == 0
    assert "host.exit-maintenance" in operator.host("cna-05")["offers"]
    operator.ask("host.exit-maintenance", host="cna-05", bring_back=True)
    operator.wait(30)
    assert operator.host("cna-05")["state"] == "normal"


def test_a_clone_is_made_once_and_resized(operator: Operator) -> None:
    for _ in range(2):
        operator.ask("vm.clone", vm="web-06", name="copy", linked=True, request="clone")
    operator.wait(10)
    assert not operator.ask("vm.resize", vm="copy", vcpus=3, memory="1GiB")["detail"]
    assert operator.vm("copy")["size"] == {"vcpus": 3, "memory": 2**30}
    assert operator.ask("vm.resize", vm="web-06", vcpus=1, at_restart=True)["detail"]
    assert operator.vm("web-06")["size_at_restart"] == {"vcpus": 1}


def test_snapshots_have_any_name(operator: Operator) -> None:
    name = "<b>\"before\" & 'after'</b> " + "x" * 20
    operator.ask("snapshot.create", vm="web-03", name=name, memory=True)
    operator.wait(30)
    (snapshot,) = operator.vm("web-03")["snapshots"]
    assert (snapshot["name"], snapshot["returns"]) == (name, True)
    operator.ask("snapshot.restore", vm="web-03", name=name)
    operator.wait(40)
    operator.ask("snapshot.delete", vm="web-03", name=name)
    operator.wait(10)
    assert operator.vm("web-03")["snapshots"] == []


def test_a_protected_vm_offers_what_its_standby_allows(operator: Operator) -> None:
    operator.ask("vm.protect", vm="web-04")
    operator.wait(30)
    found = operator.vm("web-04")
    assert found["standby"]
    assert {"vm.switch", "vm.unprotect"} <= set(found["offers"])
    assert not {"vm.protect", "vm.hibernate", "snapshot.create"} & set(found["offers"])
    operator.ask("vm.unprotect", vm="web-04")
    operator.wait(10)
    assert "vm.protect" in operator.vm("web-04")["offers"]


@pytest.mark.parametrize(
    ("document", "reason"),
    [
        ({"do": "vm.start"}, "vm: missing"),
        ({"do": "vm.start", "vm": 5}, "vm: must be a string"),
        ({"do": "vm.start", "vm": "web-05\n"}, "vm: must not contain line breaks"),
        ({"do": "vm.start", "vm": "web-05", "host": "cna-01"}, "host: unknown key; valid keys: vm"),
        ({"do": "host.power-off", "host": "cna-01", "vms": "eat"}, "vms: must be one of refuse,"),
        ({"do": "alarm.clear", "serials": [True]}, "serials: must be a whole number"),
        ({"do": "alarm.clear", "serials": []}, "serials: must be a list"),
        ({"do": "vm.explode", "vm": "web-05"}, "do: must be one of vm.start,"),
        ({"do": ["vm.start"]}, "do: must be one of vm.start,"),
        (
            {"do": "network.trace", "source": "a", "destination": "b", "port": 1e9},
            "port: must be a",
        ),
    ],
)
def test_wrong_documents_are_refused_with_the_field(
    operator: Operator, document: dict, reason: str
) -> None:
    before = operator.vm("web-05")
    with pytest.raises(InvalidInput) as refusal:
        operator.world.run(RequestDispatcher(None).answer({"request": "wrong", **document}, ALL))  # type: ignore[arg-type]
    assert str(refusal.value).startswith(reason)
    assert operator.vm("web-05") == before


@pytest.mark.parametrize("body", [b"", b"[1]", b"{", b"\xff", b"[" * 60_000, b" " * 70_000])
def test_what_is_no_document_is_refused(body: bytes) -> None:
    with pytest.raises(InvalidInput):
        read_document(body)


def test_only_allowed_orders_are_offered_and_carried_out(operator: Operator) -> None:
    viewer = Visitor("bob", frozenset({Right.VIEW}))
    offered = operator.ask("orders", viewer)["orders"]
    assert {"vm.look", "network.trace"} <= set(offered)
    for do, order in ORDERS.items():
        if do not in offered:
            with pytest.raises(FusionError, match=f"doesn't have the {order.right} permission"):
                operator.ask(do, viewer, vm="web-06")


def test_an_order_waits_for_the_vrm_and_then_gives_up(operator: Operator) -> None:
    operator.world.vrm_process.kill()
    with pytest.raises(Away, match="is not responding"):
        operator.ask("vm.stop", vm="web-06", request="later")
    operator.world.run(operator.world.start_vrm())
    operator.wait(20)
    assert operator.ask("vm.stop", vm="web-06", request="later")["tasks"]


@pytest.mark.parametrize("state", VmState)
def test_offers_follow_the_state_of_a_vm(state: VmState) -> None:
    offers = vm_offers(state, failing_over=False, protected=False)
    assert len(offers) == len(set(offers))
    assert ("vm.delete" in offers) == (state in (VmState.STOPPED, VmState.HIBERNATED))
    assert ("vm.migrate" in offers) == (state is VmState.RUNNING)
    assert vm_offers(state, failing_over=True, protected=False) == ["vm.stop"]


def test_offers_follow_the_state_of_a_host() -> None:
    assert list(host_offers(HostState.POWERED_OFF, standby=False)) == ["host.power-on"]
    assert "host.power-off" in host_offers(HostState.POWERED_OFF, standby=True)
    assert "host.exit-maintenance" in host_offers(HostState.MAINTENANCE, standby=False)


def test_the_cluster_of_a_host_is_planned_and_rolled(tmp_path) -> None:
    with SimulatedWorld(halle(tmp_path, racks=1, hosts=3, vms=1), seed=1) as world:
        world.launch()
        operator, viewer = Operator(world), Visitor("bob", frozenset({Right.VIEW}))
        operator.wait(15)
        plan = operator.ask("host.plan-roll", host="cna-02", work="1m")
        assert (plan["passed"], plan["work_s"]) == (True, 180)
        with pytest.raises(FusionError):
            operator.ask("host.roll-maintenance", viewer, host="cna-02")
        (task,) = operator.ask("host.roll-maintenance", host="cna-02", work="1m")["tasks"]
        (roll,) = operator.ask("host.rolls", viewer)["rolls"]
        assert (roll["task"], roll["remaining"]) == (task["id"], ["cna-01", "cna-02", "cna-03"])


def test_a_vm_is_created_once_in_its_port_group(operator: Operator) -> None:
    form = {"vcpus": 2, "memory": "512MiB", "percent": "30", "port_group": "data", "start": True}
    for _ in range(2):
        operator.ask("vm.create", name="fresh", request="create", **form)
    operator.wait(20)
    vm = operator.vm("fresh")
    assert (vm["state"], vm["size"]) == ("running", {"vcpus": 2, "memory": 2**29})
    (record,) = (it for it in operator.world.vrm_facts.vms() if it.spec.name == "fresh")
    assert [card.port_group for card in record.spec.vnics] == ["data"]


@pytest.mark.parametrize(
    ("do", "document", "reason"),
    [
        ("vm.create", {"name": "db-01"}, "already"),
        ("vm.create", {"name": "new", "port_group": "nowhere"}, "nowhere"),
        ("vm.create", {"name": "new", "cluster": "nowhere"}, "nowhere"),
        ("vm.create", {"name": "new", "memory": "lots"}, "lots"),
        ("vm.create", {"name": "new", "percent": "101"}, "101"),
        ("drs.set", {"cluster": "production", "automation": "sometimes"}, "sometimes"),
    ],
)
def test_wrong_forms_are_refused(operator: Operator, do: str, document: dict, reason: str) -> None:
    with pytest.raises(FusionError, match=reason):
        operator.ask(do, **document)


@pytest.mark.parametrize("do", ["vm.create", "drs.set", "host.power-on"])
def test_using_vms_is_not_enough_to_manage_them_or_hosts(operator: Operator, do: str) -> None:
    with pytest.raises(FusionError, match="permission"):
        operator.ask(do, Visitor("bob", frozenset({Right.VIEW, Right.USE_VMS})))
