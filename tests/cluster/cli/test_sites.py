"""Commands about two sites choose the right one, also while the other is dead."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from cluster.live.run.run_state import find
from cluster.live.run.site_record import other_site, update_site_record
from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import recoveries_pb2 as recoveries
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesServicer
from cluster.rpc.v1.sites_pb2_grpc import SitesServicer
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run


class FakeSite(SitesServicer):
    """Records requests, all of which succeed."""

    def __init__(self, name: str, other: str) -> None:
        self.status = pb.SitesStatus(site=name, other=other, answers=True)
        self.requests: list[Any] = []
        self.served = ServedVrm(add_others=lambda it: add_services(it, self, FakeRecoveries()))

    def has(self, role: str, number: int) -> None:
        seat = pb.GroupSeat(number=number, role=role, first=self.status.site == "paris")
        del self.status.groups[:]
        self.status.groups.add(
            name="shop", seat=seat, vms=["web-01"], interval_s=300, age_s=72, bytes=1 << 30
        )
        self.status.groups[0].next_s = 220 if role == "serving" else -1

    def _task(self, kind: str, request: Any) -> vrm.Task:
        self.requests.append(request)
        done = vrm.TASK_STATUS_SUCCEEDED
        return vrm.Task(id="t-1", kind=kind, entity="shop", status=done, started_s=100, ended_s=112)

    async def GetSites(self, request: Any, context: Any) -> pb.SitesStatus:
        return self.status

    async def PairSite(self, request: Any, context: Any) -> pb.PairSiteReply:
        self.requests.append(request)
        return pb.PairSiteReply()

    async def ProtectGroup(self, request: Any, context: Any) -> pb.SiteGroup:
        self.requests.append(request)
        self.has("serving", 1)
        return self.status.groups[0]

    async def FailOverGroup(self, request: Any, context: Any) -> vrm.Task:
        return self._task("site.fail-over", request)

    async def TestGroup(self, request: Any, context: Any) -> vrm.Task:
        return self._task("site.test", request)

    async def UnprotectGroup(self, request: Any, context: Any) -> vrm.Task:
        return self._task("site.unprotect", request)

    async def DiscardGroup(self, request: Any, context: Any) -> pb.SiteGroup:
        self.requests.append(request)
        return self.status.groups[0]


class FakeRecoveries(RecoveriesServicer):
    @unary
    async def ListRecoveries(self, request: Any) -> recoveries.ListRecoveriesReply:
        reply = recoveries.ListRecoveriesReply()
        forced = reply.recoveries.add(kind="forced", began_s=100, copy_s=28, ended_s=112)
        forced.bound_s = 30
        forced.steps.add(vms=["web-01"], started_s=106, answered_s=112)
        return reply


Pair = dict[str, FakeSite]


@pytest.fixture
def sites(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pair]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    pair = {"paris": FakeSite("paris", "lyon"), "lyon": FakeSite("lyon", "paris")}
    with ExitStack() as served:
        for name, site in pair.items():
            folder = tmp_path / name / "run-1"
            a_run(name, served.enter_context(site.served).port, folder)
            folder.mkdir()
            update_site_record(folder, other=site.status.other)
        pair["lyon"].served.vrm.vms.clear()
        yield pair


def arrange(sites: Pair, *seats: tuple[str, int] | None) -> None:
    """Give paris and lyon their seats; a site without one is gone."""
    for (name, site), seat in zip(sites.items(), seats, strict=True):
        site.status.answers = None not in seats
        if seat is None:
            find(name).remove()
        else:
            site.has(*seat)


SERVES, FOLLOWS = ("serving", 1), ("following", 1)
TOOK, GAVE, OVERTAKEN = ("serving", 2), ("following", 2), ("overtaken", 2)


@pytest.mark.parametrize(
    ("paris", "lyon", "command", "site"),
    [
        (SERVES, FOLLOWS, "fail-over shop", "lyon"),
        (None, FOLLOWS, "fail-over shop --force", "lyon"),
        (GAVE, None, "fail-over shop --force", "paris"),
        (GAVE, TOOK, "fail-over shop -d paris", "paris"),
        (GAVE, TOOK, "fail-back shop", "paris"),
        (OVERTAKEN, TOOK, "fail-back shop -d lyon", "paris"),
        (OVERTAKEN, TOOK, "discard shop", "paris"),
        (SERVES, FOLLOWS, "test shop", "lyon"),
        (GAVE, TOOK, "test shop", "paris"),
        (SERVES, FOLLOWS, "unprotect shop", "paris"),
        (GAVE, TOOK, "unprotect shop", "lyon"),
        (GAVE, TOOK, "protect --group shop --vms web-*", "lyon"),
    ],
)
def test_the_site_follows_from_the_group(fusion: Fusion, sites, *, paris, lyon, command, site):
    arrange(sites, paris, lyon)
    said = fusion("site", *command.split())
    assert said.code == 0, said.err
    assert [name for name, each in sites.items() if each.requests] == [site]


@pytest.mark.parametrize(
    ("paris", "lyon", "command", "code", "words"),
    [
        (GAVE, TOOK, "fail-over shop", 2, "'fusion site fail-back shop' moves it to paris"),
        (SERVES, None, "fail-over shop", 2, "lyon is not responding"),
        (SERVES, FOLLOWS, "fail-back shop", 2, "already served by its first site, paris"),
        (None, TOOK, "fail-back shop", 1, "paris, the first site of group shop, is not responding"),
        (OVERTAKEN, None, "fail-back shop", 1, "use --force"),
        (SERVES, None, "test shop", 1, "lyon has the copies of shop but is not responding"),
        (SERVES, FOLLOWS, "test shpo", 2, "did you mean shop?"),
        (
            SERVES,
            FOLLOWS,
            "protect --group a --vms x --every 1s",
            2,
            "every: must be from 10 s to 7 days",
        ),
        (SERVES, FOLLOWS, "protect --group a --vms ,", 2, "--vms: specify VM names"),
        (SERVES, FOLLOWS, "protect --group a --vms x --port-group y", 2, "expected HERE=THERE"),
        (SERVES, FOLLOWS, "pair paris paris", 2, "specify two datacenters"),
        (SERVES, FOLLOWS, "pair paris lion", 2, "did you mean lyon?"),
        (SERVES, FOLLOWS, "pair paris lyon --bandwidth lots", 2, "--bandwidth"),
        (SERVES, FOLLOWS, "pair paris nice --address nice", 2, "expected HOST:PORT"),
    ],
)
def test_refusals_change_nothing(fusion: Fusion, sites, *, paris, lyon, command, code, words):
    arrange(sites, paris, lyon)
    said = fusion("site", *command.split())
    assert said.code == code
    assert words in " ".join(said.err.split())
    assert not any(site.requests for site in sites.values())


def test_a_group_that_its_site_has_lost_is_pointed_out(fusion: Fusion, sites):
    sites["lyon"].has(*FOLLOWS)
    for command in (["status"], ["fail-back", "shop"]):
        said = fusion("site", *command)
        assert "'fusion site fail-over shop --force'" in " ".join(said.err.split())
    assert not sites["paris"].requests


def test_a_forced_fail_back_keeps_the_only_changes_that_are_left(fusion: Fusion, sites):
    arrange(sites, OVERTAKEN, None)
    assert fusion("site", "fail-back", "shop", "--force").code == 0
    (request,) = sites["paris"].requests
    assert (request.force, request.discard) == (True, False)


def test_a_new_group_is_protected_where_its_vms_are(fusion: Fusion, sites):
    words = ["site", "protect", "--group", "shop", "--vms", "web-*, db-*", "--every", "5m"]
    said = fusion(*words, "--order", "db-*,web-*", "--port-group", "front=dr")
    assert said.out == "shop: 1 VM (1 GiB) copied from paris to lyon every 5m\n"
    (request,) = sites["paris"].requests
    assert (list(request.vms), list(request.order)) == (["web-*", "db-*"], ["db-*", "web-*"])
    assert [(pair.here, pair.there) for pair in request.port_groups] == [("front", "dr")]
    del sites["paris"].status.groups[:]
    sites["lyon"].served.vrm.vms = sites["paris"].served.vrm.vms
    assert "choose one with --datacenter" in fusion(*words).err


def test_status_has_each_group_once(fusion: Fusion, sites):
    arrange(sites, SERVES, FOLLOWS)
    pair, _, _, row = fusion("site", "status").out.splitlines()
    assert pair == "lyon and paris: both are reachable"
    assert " ".join(row.split()) == "shop protected paris lyon 1 1 GiB 5m 1m12s 3m40s 0 B"
    arrange(sites, OVERTAKEN, TOOK)
    (group,) = fusion("site", "status", "--json").document["groups"]
    assert (group["state"], group["served_by"]) == ("overtaken", "lyon")
    assert "fusion site discard shop" in fusion("site", "status").err


def test_a_site_whose_vrm_is_silent_is_left_out(fusion: Fusion, sites):
    arrange(sites, SERVES, FOLLOWS)
    sites["paris"].served.stop()
    assert fusion("site", "status").out.startswith("lyon and paris: paris has not responded")
    assert fusion("site", "fail-over", "shop", "--force").out.splitlines() == [
        "shop: served by lyon after 12s (expected at most 30s)",
        "  1. web-01: responded after 12s",
        "  from a copy that was 1m12s old; later changes were lost",
    ]


def test_a_pair_is_refused_at_both_sites_if_one_has_groups_with_a_third(fusion: Fusion, sites):
    sites["lyon"].has(*FOLLOWS)
    sites["lyon"].status.other = "nice"
    assert "lyon is replicating groups with nice" in fusion("site", "pair", "paris", "lyon").err
    assert not sites["paris"].requests
    del sites["lyon"].status.groups[:]
    update_site_record(find("lyon").folder, other="nice")
    assert fusion("site", "pair", "paris", "lyon").code == 0
    assert other_site(find("lyon").folder) == "paris"


def test_commands_mean_the_first_site_of_a_file(sites):
    update_site_record(find("lyon").folder, second=True)
    assert find().datacenter == "paris"
    find("paris").remove()
    assert find().datacenter == "lyon"
