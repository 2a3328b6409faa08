"""What passes between parties, and what a fault of their links would change."""

from __future__ import annotations

import pytest

from fusion.chaos.experiment.links import check_links, planes_between
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.parameters import PLANES
from fusion.errors import NotFound

PARTIES = Parties(
    {
        PartyRole.HOST: ("cna-01", "cna-02"),
        PartyRole.ARRAY: ("san-1", "san-2"),
        PartyRole.VRM: ("vrm",),
        PartyRole.VM: ("web-01",),
        PartyRole.GATEWAY: ("gateway",),
        PartyRole.ARBITER: ("arbiter",),
        PartyRole.DATASTORE: (),
    },
    {},
)


@pytest.mark.parametrize(
    ("targets", "peers", "planes"),
    [
        ("cna-01", "cna-02", ("management", "migration")),
        ("san-1", "cna-02", ("storage",)),
        ("cna-01 cna-02", "cna-01 cna-02", ("management", "migration")),
        ("cna-01", "vrm san-1 gateway", ("management", "storage", "service")),
        ("cna-01", "cna-01", ()),
        ("san-1", "san-2", ()),
        ("arbiter", "vrm", ()),
    ],
)
def test_planes_are_those_that_both_ends_use(
    targets: str, peers: str, planes: tuple[str, ...]
) -> None:
    assert planes_between(targets.split(), peers.split(), PARTIES) == planes


def test_what_would_change_nothing_is_refused() -> None:
    check_links(["cna-01"], ["vrm"], PLANES, PARTIES)
    with pytest.raises(
        NotFound, match="no traffic between its targets and peers; specify other peers"
    ):
        check_links(["san-1"], ["san-2"], PLANES, PARTIES)
    with pytest.raises(NotFound, match=r"on storage, only on management$"):
        check_links(["cna-01"], ["vrm"], ["storage"], PARTIES)
