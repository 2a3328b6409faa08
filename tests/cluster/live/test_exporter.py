"""HTTP server for metrics and service discovery, in plain HTTP and with certificates."""

import socket
import ssl
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.live.actors.exporter import Exporter
from fusion.errors import FusionError
from tests.support.launches.live_launch import free_address
from tests.support.rpc.certificates import signed_certificate


class One(Collector):
    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily("fusion_one", "Always one", value=1)


@pytest.fixture
def address() -> str:
    return free_address()


def get(url: str) -> str:
    with urllib.request.urlopen(url, timeout=30) as answer:
        text = answer.read()
    assert isinstance(text, bytes)
    return text.decode()


def test_metrics_and_discovery(address: str) -> None:
    exporter = Exporter(address, [One()], lambda: '[{"targets": []}]')
    try:
        text = get(f"http://{address}/metrics")
        assert "fusion_one 1.0" in text
        assert "process_cpu_seconds_total" in text
        assert get(f"http://{address}/discovery") == '[{"targets": []}]'
    finally:
        exporter.close()


class Broken(Collector):
    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily("fusion_before", "Precedes the failure", value=1)
        raise OSError("broken")


class Unwritable(Collector):
    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily("fusion_text", "Is no number", value="text")


def test_collectors_that_fail_are_logged_once_and_spare_the_others(
    address: str, collector_failures: list[str]
) -> None:
    exporter = Exporter(address, [Broken(), Unwritable(), One()], of_process=False)
    try:
        for _ in range(2):
            lines = get(f"http://{address}/metrics").splitlines()
            assert [it for it in lines if it[0] != "#"] == ["fusion_before 1.0", "fusion_one 1.0"]
    finally:
        exporter.close()
    assert "ValueError" in collector_failures.pop()
    assert "OSError: broken" in collector_failures.pop()


def test_discovery_is_only_where_something_can_be_discovered(address: str) -> None:
    exporter = Exporter(address, [])
    try:
        with pytest.raises(urllib.error.HTTPError, match="404") as missing:
            get(f"http://{address}/discovery")
        missing.value.close()
    finally:
        exporter.close()


def test_a_taken_port_is_told(address: str) -> None:
    host, _, port = address.partition(":")
    with (
        socket.create_server((host, int(port))),
        pytest.raises(FusionError, match=f"can't serve metrics on {address}"),
    ):
        Exporter(address, [])


@pytest.mark.skipif(not Path("/proc").exists(), reason="only Linux has more loopback addresses")
def test_certificates_that_do_for_grpc_do_for_metrics(address: str, tmp_path: Path) -> None:
    """Python verifies strictly by default, and would refuse this authority. Prometheus doesn't."""
    files, address = signed_certificate(tmp_path), address.replace("127.0.0.1", "127.0.0.2")
    exporter = Exporter(address, [One()], tls=files)
    context = ssl.create_default_context(cafile=files.ca)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(files.certificate, files.key)
    context.check_hostname = False
    try:
        with urllib.request.urlopen(
            f"https://{address}/metrics", timeout=30, context=context
        ) as page:
            assert b"fusion_one 1.0" in page.read()
    finally:
        exporter.close()
