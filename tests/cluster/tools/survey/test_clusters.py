"""Harmless host failures are grouped by cluster, and claim no more than was tried."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.report.page import page
from cluster.tools.survey.result import FailedHost, Loss, SingleFailure, SurveyResult
from cluster.tools.survey.terminal.clusters import FEW_HOSTS, by_cluster, harmless_hosts
from cluster.tools.survey.terminal.text import MOST_CLUSTERS, lines
from fusion.health.vm_fates.fates import FateKind, VmFate
from tests.cluster.tools.survey.results import result
from tests.cluster.tools.survey.test_quick import VM, survey, written


def host(cluster: str, number: int, event: str = "dies", **changes: Any) -> SingleFailure:
    """Return a failure after which ``number`` VMs are back within 30 s more than that."""
    name, back_s = f"{cluster}-h{number}", 30.0 + number
    vms = tuple(VmFate(f"vm-{n}", FateKind.RESTARTED, back_s, back_s) for n in range(number))
    single = SingleFailure(f"host {name} {event}", 1, (), vms=vms, harmless=True)
    return replace(single, host=FailedHost(name, cluster, event), **changes)


def quick(singles: list[SingleFailure], **hosts: int) -> SurveyResult:
    empty = replace(result([], spots=0), deaths_only=True, services_from=Basis.VMS)
    return replace(empty, singles=tuple(singles), cluster_hosts=hosts)


def printed(found: SurveyResult) -> list[str]:
    return [text for _, text in lines(found, "")]


def test_a_cluster_has_one_line_and_harmful_hosts_keep_theirs() -> None:
    down = (VmFate("wiki", FateKind.STILL_DOWN, 60.0, 60.0, "no HA"),)
    singles = [host("a", 1, equal=20), host("a", 2), host("a", 3), host("b", 1), host("c", 4)]
    found = quick([*singles, host("b", 2, vms=down, harmless=False)], a=22, b=2, c=24, d=3)
    assert printed(found)[1:7] == [
        "host b-h2 dies: 1 VM is still down: wiki (no HA)",
        "",
        "A host dies and all VMs recover",
        "a: any of 22 hosts, at most 3 VMs, back within 33s",
        "b: 1 of 2 hosts, at most 1 VM, back within 31s",
        "c: 1 of 24 hosts, at most 4 VMs, back within 34s; 23 hosts not tested",
    ]
    unfolded, _, folded = page(found, "", "", {}).partition("24 host failures from which")
    assert "1 of 2 hosts, up to 1 VM still down" in unfolded
    assert "d<small>3 hosts not tested" in unfolded
    assert ("host b-h2 dies" in unfolded, "host a-h2 dies" in unfolded) == (True, False)
    assert "host a-h2 dies" in folded


@pytest.mark.parametrize(("hosts", "groups"), [(FEW_HOSTS, 0), (FEW_HOSTS + 1, 2)])
def test_few_hosts_are_listed_one_by_one(hosts: int, groups: int) -> None:
    singles = [host("a", n + 1, event) for event in ("hangs", "dies") for n in range(hosts)]
    found = quick(singles, a=hosts)
    assert [group.event for group in by_cluster(found)] == ["dies", "hangs"][:groups]
    assert any(text.startswith("host a-h1 dies") for text in printed(found)) == (not groups)


@pytest.mark.parametrize("clusters", [MOST_CLUSTERS, MOST_CLUSTERS + 1])
def test_the_terminal_counts_clusters_beyond_its_limit(clusters: int) -> None:
    hosts = {f"c{number}": 1 for number in range(clusters)}
    text = printed(quick([host(name, 1) for name in hosts], **hosts))
    assert sum("its only host" in line for line in text) == MOST_CLUSTERS
    assert ("and 1 more cluster; --report lists all" in text) == (clusters > MOST_CLUSTERS)


def test_a_group_hides_no_stall_service_or_overfilled_host() -> None:
    stalled = tuple(VmFate(f"vm-{n}", FateKind.CONTINUED, 5.0, 5.0) for n in range(9))
    singles = [host("a", 1, vms=stalled), host("a", 2, overfilled=("a-h1",)), host("a", 3)]
    singles += [host("a", n, effects=(Loss("shop", 10.0 * n, False),)) for n in (4, 5)]
    [group] = by_cluster(quick(singles, a=5))
    assert harmless_hosts(group, Basis.FILE) == (
        "any of 5 hosts, at most 9 VMs affected and 5 restarted, back within 35s; "
        "service shop down for up "
        "to 50 s; restarts overfill hosts in 1 case"
    )


def test_a_survey_groups_the_hosts_whose_vms_return(fusion, tmp_path) -> None:
    hosts = [
        {"name": f"{cluster}{n}", "cluster": cluster, "cores": 8 + n, "memory": "32GiB"}
        for cluster in "ab"
        for n in (1, 2, 3)
    ]
    vms = [
        VM | {"name": f"on-{it['name']}", "cluster": it["cluster"], "initial_host": it["name"]}
        for it in hosts
    ]
    vms[-1]["ha"] = False
    file = written(tmp_path, hosts=hosts, vms=vms, clusters=[{"name": "a"}, {"name": "b"}])
    text = survey(fusion, file, "--report", str(tmp_path / "out")).out
    assert "  - a: any of 3 hosts, at most 1 VM, back within" in text
    assert "  - b: 2 of 3 hosts, at most 1 VM, back within" in text
    assert "  - host b3 dies: 1 VM is still down" in text
    assert (tmp_path / "out" / "survey.json").read_text("utf-8").count('"event": "dies"') == 6
