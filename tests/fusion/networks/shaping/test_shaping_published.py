"""Changes of offers, of which each must reach the peer that it concerns."""

from __future__ import annotations

import math

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.shaping.published import PeerOffers, PublishedOffers

offers = st.dictionaries(
    st.integers(0, 6),
    st.tuples(
        st.integers(0, 2),
        st.sampled_from([1.0, 5e9, 5e9 * (1 + 1e-12), 5e9 * (1 + 1e-6), math.inf]),
        st.integers(2, 3),
        st.sampled_from([1.0, 50.0]),
        st.sampled_from([0.0, 1e3, 2e3, math.inf]),
    ),
)
Offer = tuple[int, float, int, float, float]


def columns(some: dict[int, Offer]) -> PeerOffers:
    kinds = (np.int64, np.int64, np.float64, np.int64, np.float64, np.float64)
    rows = [(transfer, *values) for transfer, values in some.items()]
    return PeerOffers(
        *(np.array([row[k] for row in rows], kind) for k, kind in enumerate(kinds))  # type: ignore[arg-type]
    )


@given(st.lists(offers, max_size=6))
def test_peers_have_all_offers_after_each_change(changes: list[dict[int, Offer]]) -> None:
    published = PublishedOffers()
    known: dict[int, dict[int, tuple[float, ...]]] = {peer: {} for peer in range(3)}
    for now in changes:
        update = published.update(columns(now))
        for transfer, peer in zip(*update.withdrawn[:2], strict=True):
            del known[int(peer)][int(transfer)]
        for transfer, peer, *values in zip(*update.changed, strict=True):
            known[int(peer)][int(transfer)] = tuple(map(float, values))
        for peer, theirs in known.items():
            mine = {transfer: one for transfer, one in now.items() if one[0] == peer}
            assert theirs.keys() == mine.keys()
            assert sorted(published.to(peer).transfer.tolist()) == sorted(mine)
            for transfer, (most_bps, priority, weight, left_bits) in theirs.items():
                _, *expected = mine[transfer]
                assert math.isclose(most_bps, expected[0], rel_tol=1e-8)
                assert [priority, weight] == expected[1:3]
                assert (left_bits > 0) == (expected[3] > 0)
        assert not any(map(len, published.update(columns(now))))


def test_small_changes_add_up() -> None:
    published, sent = PublishedOffers(), 0
    for step in range(100):
        now = {1: (0, 1e9 * (1 + 4e-10 * step), 7, 50.0, 1.0)}
        sent += len(published.update(columns(now)).changed)
    assert 20 < sent < 50
