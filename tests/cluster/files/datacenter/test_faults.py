"""``faults:`` of a datacenter file: what it becomes, and how mistakes in it are named."""

import textwrap
from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from fusion.chaos.faults.distributions import Exponential, Fixed, LogNormal, Uniform, Weibull
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    DatastoreFill,
    ExtraLoad,
    LinkCut,
    LinkFlapping,
    LinkImpairment,
    MemoryHog,
)
from fusion.chaos.faults.plan import Between, FaultPlan, Recurrence

HOSTS = "hosts: [{name: h, cores: 8, mhz: 2600, memory: 64GiB}]"


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "test.yaml"


def written(path: Path, faults: str) -> FaultPlan | None:
    text = textwrap.indent(textwrap.dedent(faults).strip(), "  ")
    path.write_text(f"datacenter: d\n{HOSTS}\nfaults:\n{text}\n", encoding="utf-8")
    return load(str(path)).faults


def mistakes(path: Path, faults: str) -> tuple[str, ...]:
    with pytest.raises(DatacenterFileError) as refused:
        written(path, faults)
    return refused.value.mistakes


def test_a_file_without_faults_has_none(path: Path) -> None:
    path.write_text(f"datacenter: d\n{HOSTS}\n", encoding="utf-8")
    assert load(str(path)).faults is None


def test_every_kind_becomes_what_it_says(path: Path) -> None:
    assert written(
        path,
        """
        host_crash:
          after: {kind: weibull, shape: 1.5, scale: 20m}
          lasts: {kind: lognormal, median: 1m, sigma: 0.5}
          rack_share: 0.1
        host_hang:
          after: {kind: exponential, mean: 30m}
          lasts: {kind: uniform, low: 2s, high: 9s}
        vrm_crash: {after: 5m, lasts: {kind: constant, value: 4s}}
        partition:
          after: 10m
          lasts: 20
          between: [host-host]
          planes: [storage, service]
          one_way_share: 0.5
          rack_share: 1
        slow_link: {after: 1h, lasts: 1m, between: host-vrm, latency: 200ms, jitter: 0.1}
        lossy_link: {after: 1h, lasts: 1m, planes: management, loss: 0.3, duplication: 0.1}
        guest_crash: {after: 8h}
        load_burst: {after: 8h, lasts: 30s, percent: 60}
        heal: 90s
        bandwidth: {after: 1h, lasts: 1m, planes: storage, bandwidth: 10Mbit/s}
        flapping: {after: 1h, lasts: 1m, down: 2s, up: 5s}
        array_hang: {after: 1h, lasts: 5s}
        full_datastore: {after: 2h, lasts: 1m, percent: 95}
        guest_memory_hog: {after: 8h, lasts: 1m, rate: 500MB/s}
        """,
    ) == FaultPlan(
        {
            FaultKind.HOST_CRASH: Recurrence(
                after=Weibull(1.5, 1200.0), lasts=LogNormal(60.0, 0.5), rack_share=0.1
            ),
            FaultKind.HOST_HANG: Recurrence(after=Exponential(1800.0), lasts=Uniform(2.0, 9.0)),
            FaultKind.VRM_CRASH: Recurrence(after=Fixed(300.0), lasts=Fixed(4.0)),
            FaultKind.PARTITION: Recurrence(
                after=Fixed(600.0),
                lasts=Fixed(20.0),
                between=(Between.HOST_HOST,),
                one_way_share=0.5,
                rack_share=1.0,
                parameters=LinkCut(planes=("storage", "service")),
            ),
            FaultKind.SLOW_LINK: Recurrence(
                after=Fixed(3600.0),
                lasts=Fixed(60.0),
                between=(Between.HOST_VRM,),
                parameters=LinkImpairment(latency_s=0.2, jitter_s=0.1),
            ),
            FaultKind.LOSSY_LINK: Recurrence(
                after=Fixed(3600.0),
                lasts=Fixed(60.0),
                parameters=LinkImpairment(planes=("management",), loss=0.3, duplication=0.1),
            ),
            FaultKind.GUEST_CRASH: Recurrence(after=Fixed(28800.0)),
            FaultKind.LOAD_BURST: Recurrence(
                after=Fixed(28800.0), lasts=Fixed(30.0), parameters=ExtraLoad(percent=60.0)
            ),
            FaultKind.BANDWIDTH: Recurrence(
                after=Fixed(3600.0),
                lasts=Fixed(60.0),
                parameters=BandwidthLimit(planes=("storage",), bandwidth_bps=1e7),
            ),
            FaultKind.FLAPPING: Recurrence(
                after=Fixed(3600.0),
                lasts=Fixed(60.0),
                parameters=LinkFlapping(down_s=2.0, up_s=5.0),
            ),
            FaultKind.ARRAY_HANG: Recurrence(after=Fixed(3600.0), lasts=Fixed(5.0)),
            FaultKind.FULL_DATASTORE: Recurrence(
                after=Fixed(7200.0), lasts=Fixed(60.0), parameters=DatastoreFill(percent=95.0)
            ),
            FaultKind.GUEST_MEMORY_HOG: Recurrence(
                after=Fixed(28800.0), lasts=Fixed(60.0), parameters=MemoryHog(rate_bytes_s=5e8)
            ),
        },
        heal_s=90.0,
    )


def test_what_is_left_out_has_the_defaults_of_the_plan(path: Path) -> None:
    assert written(path, "partition: {after: 1m, lasts: 1s}") == FaultPlan(
        {FaultKind.PARTITION: Recurrence(after=Fixed(60.0), lasts=Fixed(1.0), parameters=LinkCut())}
    )


@pytest.mark.parametrize(
    ("faults", "sentence"),
    [
        (
            "host_crsh: {after: 1m, lasts: 1s}",
            "faults.host_crsh: unknown key; did you mean host_crash?",
        ),
        (
            "host_crash: {after: 1m}",
            "faults.host_crash.lasts: missing; for example, lasts: {kind: lognormal, median: 30s, "
            "sigma: 0.8}",
        ),
        (
            "host_crash: {after: often, lasts: 1s}",
            "faults.host_crash.after: 'often' is not a duration; use a value such as 300s or 5m",
        ),
        (
            "host_crash: {after: 0s, lasts: 1s}",
            "faults.host_crash.after: '0s' is too small; it must be above 0",
        ),
        (
            "host_crash: {after: [1m], lasts: 1s}",
            "faults.host_crash.after: [1m] is not a mapping; for example, after: {kind: exp",
        ),
        ("host_crash: {after: , lasts: 1s}", "faults.host_crash.after: empty; add a value, "),
        ("host_crash:", "faults.host_crash: empty; add a value, or remove the key"),
        (
            "host_hang: {after: {mean: 1m}, lasts: 1s}",
            "faults.host_hang.after.kind: missing; for example, kind: exponential",
        ),
        (
            "host_hang: {after: {kind: exponental, mean: 1m}, lasts: 1s}",
            "faults.host_hang.after.kind: 'exponental' is not a distribution kind; did you mean "
            "exponential?",
        ),
        (
            "host_hang: {after: {kind: exponential}, lasts: 1s}",
            "faults.host_hang.after.mean: missing; for example, mean: 10m",
        ),
        (
            "host_hang: {after: {kind: exponential, mean: 1m, meen: 1m}, lasts: 1s}",
            "faults.host_hang.after.meen: unknown key; did you mean mean?",
        ),
        (
            "host_hang: {after: {kind: weibull, shape: 0, scale: 1m}, lasts: 1s}",
            "faults.host_hang.after.shape: 0 is too small; it must be above 0",
        ),
        (
            "host_hang: {after: 1m, lasts: {kind: uniform, low: 9s, high: 2s}}",
            "faults.host_hang.lasts.high: 2s must be greater than low, which is 9s; increase it, "
            "or swap the two",
        ),
        (
            "partition: {after: 1m, lasts: 1s, between: host-guest}",
            "faults.partition.between: 'host-guest' is not valid; use host-vrm, host-host, "
            "host-array, host-gateway, vrm-vrm, vrm-arbiter, array-array or array-arbiter",
        ),
        (
            "vrm_node_loss: {after: 1m, lasts: 1s}",
            "faults.vrm_node_loss: the VRM doesn't have a standby; add 'vrm: {standby: true}', or "
            "remove this key",
        ),
        (
            "partition: {after: 1m, lasts: 1s, between: []}",
            "faults.partition.between: [] is empty; for example, between: [host-vrm, host-host]",
        ),
        (
            "partition: {after: 1m, lasts: 1s, planes: [service, bmc]}",
            "faults.partition.planes[1]: 'bmc' is not valid; use management, storage, migration "
            "or service",
        ),
        (
            "partition: {after: 1m, lasts: 1s, planes: [service, service]}",
            "faults.partition.planes: service is listed twice; remove one",
        ),
        (
            "partition: {after: 1m, lasts: 1s, one_way_share: 50}",
            "faults.partition.one_way_share: 50 is not a valid fraction; use 0% to 100%",
        ),
        (
            "lossy_link: {after: 1m, lasts: 1s}",
            "faults.lossy_link.loss: missing; specify loss, duplication or both",
        ),
        (
            "slow_link: {after: 1m, lasts: 1s, latency: 0s}",
            "faults.slow_link.latency: a latency of 0s has no effect; use a value such as 200ms",
        ),
        (
            "guest_crash: {after: 1m, lasts: 1s}",
            "faults.guest_crash.lasts: unknown key; valid keys: after",
        ),
        (
            "load_burst: {after: 1m, lasts: 1s}",
            "faults.load_burst.percent: missing; for example, percent: 40",
        ),
    ],
)
def test_a_mistake_names_its_place_and_a_way_out(path: Path, faults: str, sentence: str) -> None:
    (mistake,) = mistakes(path, faults)
    assert mistake.startswith(sentence)


def test_an_empty_key_is_a_mistake(path: Path) -> None:
    path.write_text(f"datacenter: d\n{HOSTS}\nfaults:\n", encoding="utf-8")
    with pytest.raises(DatacenterFileError, match="line 3: faults: empty; add a value, or remove"):
        load(str(path))


def test_failure_rates_have_the_same_form(path: Path) -> None:
    plan = "{host_crash: {after: 90d, lasts: 1h, rack_share: 0.1}}"
    path.write_text(f"datacenter: d\n{HOSTS}\nfailure_rates: {plan}\n", encoding="utf-8")
    datacenter = load(str(path))
    assert datacenter.faults is None
    path.write_text(f"datacenter: d\n{HOSTS}\nfaults: {plan}\n", encoding="utf-8")
    assert datacenter.failure_rates == load(str(path)).faults


def test_mistakes_in_failure_rates_are_those_of_faults(path: Path) -> None:
    entry = "{after: 1m, lasts: {kind: uniform, low: 9s, high: 2s}}"
    rates = f"{{host_hang: {entry}, switch_down: {{after: 1d, lasts: 1h}}}}"
    path.write_text(f"datacenter: d\n{HOSTS}\nfailure_rates: {rates}\n", encoding="utf-8")
    with pytest.raises(DatacenterFileError) as refused:
        load(str(path))
    switch, order = refused.value.mistakes
    assert switch.startswith("failure_rates.switch_down: there is no distributed switch")
    assert order.startswith(
        "failure_rates.host_hang.lasts.high: 2s must be greater than low, which is 9s"
    )
