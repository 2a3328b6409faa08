"""Metrics of the distributed switch, as a scrape of an agent's process returns them."""

from __future__ import annotations

import numpy as np
import pytest
from prometheus_client import CollectorRegistry
from prometheus_client.parser import text_string_to_metric_families

from cluster.telemetry.metrics.exposition import page
from cluster.telemetry.metrics.networks import NetworkMetrics, NetworkView
from fusion.fleet.fleet import Fleet
from fusion.networks.port_totals import keys_of
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec

SPEC = HostSpec("cna-01", "production", "r1", 1, 4, 2500.0, 16 * GIB, NO_DOM0)
HOST = {"datacenter": "demo", "cluster": "production", "host": "cna-01"}
PORT = {**HOST, "vm": "i-00000007", "vm_name": "web", "port": "web.1", "port_group": "office"}
VIEW = NetworkView(
    revision=3,
    latest=4,
    keys=keys_of(np.array([7, 8]), np.array([1, 0])),
    totals=np.array([[1.0, 9.0], [2.0, 9.0], [3.0, 9.0], [4.0, 9.0], [5.0, 9.0]]),
    refused={(7, 1, "security-rule"): 6, (8, 0, "port-down"): 9},
    uplinks=lambda: [("cna-01", "eth0", (8e9, 4e9, 1e10)), ("cna-01", "eth1", (0.0, 0.0, 0.0))],
    dom0=[("cna-01", 1.5, 2.0, 0.5)],
)


def with_vm() -> Fleet:
    fleet = Fleet([SPEC])
    fleet.power_on("cna-01")
    cpu = CpuQos(1000)
    spec = VmSpec("web", "production", 1, 2000.0, GIB, cpu, Constant(10.0), boot_s=0.0)
    fleet.start("cna-01", 7, spec, seed=1)
    return fleet


@pytest.fixture
def samples() -> dict[str, list[tuple[dict[str, str], float]]]:
    """Return all samples by name, of a host with VM 7. VM 8 has left it."""
    fleet, registry = with_vm(), CollectorRegistry()
    registry.register(
        NetworkMetrics("demo", [SPEC], lambda: VIEW, fleet.view, lambda vm, vnic: "office")
    )
    assert page(registry) == page(registry)
    found: dict[str, list[tuple[dict[str, str], float]]] = {}
    for family in text_string_to_metric_families(page(registry).decode()):
        for sample in family.samples:
            found.setdefault(sample.name, []).append((sample.labels, sample.value))
    return found


def test_ports_have_the_labels_of_their_vms(samples) -> None:  # type: ignore[no-untyped-def]
    for value, what in enumerate(
        ("sent_bytes", "received_bytes", "sent_packets", "received_packets", "dropped_packets"), 1
    ):
        assert samples[f"fusion_port_{what}_total"] == [(PORT, value)]
    rule = {"reason": "security-rule"}
    # A counter exists before its first increase, which Prometheus would miss otherwise.
    usual = ("security-rule", "port-down", "other-vlan")
    zeros = [({**PORT, "reason": reason, "port": "web.0"}, 0) for reason in usual]
    assert samples["fusion_port_refused_requests_total"] == [*zeros, ({**PORT, **rule}, 6)]


def test_hosts_show_their_uplinks_and_dom0(samples) -> None:  # type: ignore[no-untyped-def]
    first, second = ({**HOST, "nic": nic} for nic in ("eth0", "eth1"))
    assert samples["fusion_uplink_up"] == [(first, 1), (second, 0)]
    assert samples["fusion_uplink_sent_bytes_per_second"] == [(first, 1e9), (second, 0)]
    assert samples["fusion_uplink_received_bytes_per_second"][0] == (first, 5e8)
    assert samples["fusion_uplink_capacity_bytes_per_second"][0] == (first, 1.25e9)
    assert samples["fusion_host_dom0_demand_cores"] == [(HOST, 1.5)]
    assert samples["fusion_host_dom0_capacity_cores"] == [(HOST, 2)]
    assert samples["fusion_host_network_revision"] == [(HOST, 3)]
    assert samples["fusion_host_network_latest_revision"] == [(HOST, 4)]


def test_a_rare_refusal_is_scraped_as_0_before_its_count() -> None:
    views = [VIEW]
    metrics = NetworkMetrics("demo", [SPEC], lambda: views[-1], with_vm().view, lambda *_: "office")

    def scrape() -> list[float]:
        found = (sample for family in metrics.collect() for sample in family.samples)
        return [each.value for each in found if each.labels.get("reason") == "no-path"]

    assert scrape() == []
    views.append(NetworkView(refused={(7, 1, "no-path"): 3}))
    assert [scrape(), scrape()] == [[0], [3]]
