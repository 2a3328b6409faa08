"""Measured duration of calls, and the shortest lease that follows from it."""

import pytest

from cluster.live.network.call_time import check_lease, measure_p99_s
from cluster.live.run import ports
from cluster.live.run.layout import lay_out
from fusion.errors import InvalidInput
from fusion.spec import ClusterSpec, Datacenter, HostSpec


def test_calls_are_measured_on_the_port_that_is_given_and_leave_it_free(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ports, "FIRST_CHOICE", 29000)  # not the ports of launches in other tests
    hosts = (HostSpec("a", "c", "r", 1, 4, 2000.0, 8 << 30),)
    port = lay_out(Datacenter("demo", (ClusterSpec("c"),), hosts)).arbiter_port
    assert 0 < measure_p99_s(port) < 10
    assert 0 < measure_p99_s(port) < 10


def test_a_lease_outlasts_twenty_of_the_slowest_calls() -> None:
    check_lease(lease_s=9.0, speed=4.0, p99_s=0.1)
    with pytest.raises(InvalidInput, match=r"use a speed up to 4\.5") as refused:
        check_lease(lease_s=9.0, speed=5.0, p99_s=0.1)
    assert str(refused.value).startswith("speed: at 5, a 9s lease lasts 1.8 s of wall time")
