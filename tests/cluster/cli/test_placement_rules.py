"""Rules for the hosts of VMs from the command line, with the rules of a real VRM."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest

from cluster.live.actors.stores import LiveStores
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.placement.service import PlacementRulesService
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.services import add_services
from fusion.spec import ClusterSpec
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run
from tests.support.worlds.stopped_clock import StoppedClock
from tests.support.worlds.vrm_world import datacenter, host, vm

SPREAD = ("drs", "rule", "add", "spread", "--keep-apart", "db-*")


def refuse(error: BaseException) -> None:
    raise AssertionError(error)


@pytest.fixture
def clusters() -> list[str]:
    return ["production"]


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, clusters: list[str]) -> Iterator[None]:
    """Serve the rules of clusters with two hosts, in which two VMs break any keep-apart rule."""

    def add_rules(server: grpc.aio.Server) -> None:
        hosts = [host(f"{name}-{k}", cluster=name) for name in clusters for k in (1, 2)]
        facts = datacenter(hosts, [], *map(ClusterSpec, clusters))
        store = VrmStore.open(LiveStores(tmp_path), refuse)
        core = Core.open(facts, store, StoppedClock(), refuse)  # type: ignore[arg-type]
        for each in core.inventory.catalog.create([(vm("db-1"), ""), (vm("db-2"), "")]):
            core.inventory.assignments.assign(each, core.inventory.hosts[0])
        service = PlacementRulesService(RuleStore(core))
        add_services(server, service)

    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "160")
    with ServedVrm(add_others=add_rules) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_a_rule_that_is_broken_now_is_accepted_with_a_warning(fusion: Fusion) -> None:
    said = fusion(*SPREAD)
    assert (said.code, said.out) == (0, "cluster production: rule spread added\n")
    assert "db-1 is on production-1, db-2 is on production-1" in said.err
    heading, row = fusion("drs", "rule", "list").out.splitlines()
    assert heading.split() == ["RULE", "CLUSTER", "REQUIREMENT", "ENABLED", "VIOLATION"]
    assert "db-* must be on different hosts" in row


def test_rules_are_disabled_enabled_and_removed(fusion: Fusion) -> None:
    fusion(*SPREAD, "--should", "--json")
    for command, enabled in (("disable", False), ("enable", True), ("remove", True)):
        row = fusion("drs", "rule", command, "spread", "-d", "demo", "--json").document
        assert (row["enabled"], row["strength"], row["vms"]) == (enabled, "should", ["db-*"])
    assert fusion("drs", "rule", "list", "--json").document == {"rules": []}


def test_options_for_hosts_can_be_repeated(fusion: Fusion) -> None:
    hosts = ("--must-not-run-on", "production-1", "--must-not-run-on", "nothing")
    said = fusion("drs", "rule", "add", "licence", "--vms", "db-1", *hosts)
    assert (said.code, "host 'nothing' not found in cluster production" in said.err) == (2, True)
    row = fusion("drs", "rule", "add", "licence", "--vms", "db-1", *hosts[:2], "--json").document
    assert (row["kind"], row["strength"], row["hosts"]) == (
        *("vms-to-hosts", "must-not"),
        ["production-1"],
    )


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("add", "x"), "a rule needs one of --keep-together"),
        (("add", "x", "--keep-apart", "a", "--keep-together", "b"), "are separate rules"),
        (("add", "x", "--must-run-on", "production-1"), "--must-run-on needs --vms"),
        (("add", "x", "--vms", "db-1", "--keep-apart", "db-*"), "--keep-apart names the VMs"),
        (("add", "x", "--keep-apart", "db-1"), "a keep-apart rule needs more VMs than just db-1"),
        (("add", "x:y", "--keep-apart", "db-*"), "'x:y' is not a valid name"),
        (("add", "spread", "--keep-apart", "db-*"), "already has a rule named 'spread'"),
        (("add", "x", "--keep-together", "db-*"), "rules 'spread' (db-* must be on different"),
        (("remove", "sprad"), "rule 'sprad' not found; did you mean spread?"),
        (("list", "producton"), "did you mean production?"),
    ],
)
def test_a_mistake_changes_nothing(
    fusion: Fusion, arguments: tuple[str, ...], sentence: str
) -> None:
    fusion(*SPREAD)
    before = fusion("drs", "rule", "list").out
    said = fusion("drs", "rule", *arguments)
    assert (said.code, said.out) == (2, "")
    assert sentence in " ".join(said.err.split())
    assert fusion("drs", "rule", "list").out == before


@pytest.mark.parametrize("clusters", [["production", "test"]])
def test_a_rule_of_several_clusters_needs_the_name_of_one(fusion: Fusion) -> None:
    assert "specify one of production, test" in fusion(*SPREAD).err
    for name in ("production", "test"):
        assert fusion(*SPREAD, "--cluster", name).code == 0
    assert (
        "production and test each have a rule named 'spread'"
        in fusion("drs", "rule", "remove", "spread").err
    )
    assert fusion("drs", "rule", "remove", "spread", "--cluster", "test").code == 0
    assert fusion("drs", "rule", "remove", "spread").code == 0
