"""Tour of two sites, with a guest cluster and a standby VRM. It needs a datacenter of its own."""

from __future__ import annotations

from cluster import Datacenter, FusionError
from tests.support.library_tour import HOST, VM

FILE: dict[str, object] = {
    "datacenter": "paris",
    "vrm": {"standby": True},
    "hosts": [{"name": "cna-{}", "count": 2, **HOST}],
    "vms": [{"name": "web", **VM}, {"name": "db-{}", "count": 2, **VM}],
    "guest_clusters": [{"name": "db", "vms": "db-{}", "volume": {"size": "1GiB", "thin": False}}],
    "second_site": {"name": "lyon"},
}


def tour(dc: Datacenter) -> list[object]:
    return [*_sites(dc), *_standbys(dc)]


def _sites(dc: Datacenter) -> list[object]:
    group = dc.sites.protect("shop", "web", every="1m")
    seen: list[object] = [group.state, group.copied_to, group.test().kind, group.fail_over().kind]
    other = dc.sites["lyon"]
    seen += [other.name, other.vms["web"].state]
    try:
        group.discard(at=other.name)
    except FusionError as refusal:
        seen.append(str(refusal))
    seen += [group.fail_back().kind, group.served_by]
    group.unprotect()
    return seen


def _standbys(dc: Datacenter) -> list[object]:
    db = dc.guest_clusters["db"]
    dc.wait_until(lambda: db.state == "redundant")
    standby = next(each.vm for each in db.members if each.role == "standby")
    seen: list[object] = [db.switch(to=standby).active == [standby]]
    switchover = dc.vrm.switch().last_switchover
    return [*seen, switchover.source, switchover.target]
