"""Totals of recommendations, which are served as counters."""

from cluster.roles.vrm.balancing.totals import RecommendationTotals
from cluster.rpc.v1.balancing_pb2 import Recommendation


def test_a_negative_gain_counts_as_a_loss() -> None:
    totals = RecommendationTotals()
    for gain_s in (5.0, -7.0, 0.0, 1.0):
        totals.add(Recommendation(cluster="main", gain_s=gain_s), done=True)
    assert (totals.gain_s, totals.loss_s) == ({"main": 6.0}, {"main": 7.0})
