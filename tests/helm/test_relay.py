"""One page with the metrics of all processes: as Prometheus would have scraped each of them."""

from __future__ import annotations

import json
import shutil
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest
from prometheus_client import Counter, Gauge
from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.registry import CollectorRegistry

from cluster.live.actors.exporter import Exporter
from cluster.live.network.tls import COMMON_NAME, Tls
from cluster.telemetry.metrics.discovery import Target, discovery
from tests.helm.scripts import program
from tests.helm.test_certificates import written
from tests.support.monitoring.exporters import stopped_afterwards

relay: Any = program("relay")


def exporter(value: float, targets: list[Target] | None = None) -> Exporter:
    """A process of a datacenter as the live world serves it; ``targets``: it is the VRM."""
    registry = CollectorRegistry()
    Gauge("fusion_load", 'Load, in "parts" {of} one.', ["host"], registry=registry).labels(
        'c"n{a'
    ).set(value)
    Counter("fusion_ticks", "Ticks.", registry=registry).inc(value)
    found = None if targets is None else lambda: json.dumps(discovery(targets))
    return Exporter("127.0.0.1:0", [registry], found)


def address(one: Exporter) -> str:
    host, port = one._server.server_address[:2]
    return f"{host!s}:{port}"


@contextmanager
def served(one: Any, files: Tls | None) -> Iterator[int]:
    server = relay.Server(("127.0.0.1", 0), one, files)
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    try:
        yield server.server_address[1]
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Tls:
    return written(tmp_path_factory.mktemp("tls"))


def samples(page: str, name: str) -> dict[str, float]:
    """Return the values under ``name`` by process."""
    families = {one.name: one for one in text_string_to_metric_families(page)}
    return {one.labels["process"]: one.value for one in families[name].samples}


def test_all_processes_are_on_one_page_with_the_labels_of_a_scrape() -> None:
    targets: list[Target] = []
    vrm, agent = exporter(1.0, targets), exporter(2.0)
    with stopped_afterwards(vrm, agent):
        targets.append(Target("vrm", "vrm", f"http://{address(vrm)}/metrics"))
        targets.append(Target("agent", "cna-01", f"http://{address(agent)}/metrics"))
        one = relay.Relay(f"http://{address(vrm)}/discovery", "fusion-lab")
        with served(one, None) as port, urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
            page = answer.read().decode()
    assert samples(page, "up") == {"vrm": 1, "cna-01": 1}
    assert samples(page, "fusion_load") == {"vrm": 1, "cna-01": 2}
    (load,) = [f for f in text_string_to_metric_families(page) if f.name == "fusion_load"]
    assert load.documentation == 'Load, in "parts" {of} one.'
    assert load.type == "gauge"
    assert load.samples[1].labels == {
        "job": "fusion-lab",
        "instance": address(agent),
        "role": "agent",
        "process": "cna-01",
        "host": 'c"n{a',
    }
    assert page.count("# TYPE fusion_ticks_total counter") == 1


def test_a_process_that_is_gone_is_down_and_a_vrm_too() -> None:
    targets: list[Target] = []
    vrm, agent = exporter(1.0, targets), exporter(2.0)
    with stopped_afterwards(vrm):
        targets.append(Target("vrm", "vrm", f"http://{address(vrm)}/metrics"))
        targets.append(Target("agent", "cna-01", f"http://{address(agent)}/metrics"))
        one = relay.Relay(f"http://{address(vrm)}/discovery", "fusion-lab")
        assert samples(one.page(), "up") == {"vrm": 1, "cna-01": 1}
        agent.close()
        assert samples(one.page(), "up") == {"vrm": 1, "cna-01": 0}
        assert samples(one.page(), "fusion_load") == {"vrm": 1}
    assert samples(one.page(), "up") == {"vrm": 0, "cna-01": 0}


def test_before_a_launch_there_is_an_empty_page() -> None:
    gone = exporter(1.0)
    url = f"http://{address(gone)}/discovery"
    gone.close()
    page = relay.Relay(url, "fusion-lab").page()
    assert [one.samples for one in text_string_to_metric_families(page)] == [[]]


def made_by_hand(folder: Path) -> Tls:
    """Make an authority as most guides do, without a word on what its key is for."""
    settings = folder / "openssl.cnf"
    settings.write_text(
        "[req]\ndistinguished_name = of\n[of]\n"
        f"[authority]\nbasicConstraints = CA:TRUE\n[party]\nsubjectAltName = DNS:{COMMON_NAME}\n"
    )
    new = "req -config openssl.cnf -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
    for words in (
        f"{new} -x509 -extensions authority -subj /CN=ours -keyout ca.key -out ca.crt",
        f"{new} -subj /CN={COMMON_NAME} -keyout tls.key -out tls.csr",
        "x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -CAcreateserial -out tls.crt"
        " -extfile openssl.cnf -extensions party",
    ):
        subprocess.run(["openssl", *words.split()], cwd=folder, check=True, capture_output=True)
    return Tls(*(str(folder / name) for name in ("ca.crt", "tls.crt", "tls.key")))


@pytest.mark.skipif(shutil.which("openssl") is None, reason="no openssl on this machine")
def test_an_authority_that_grpc_takes_will_do(tmp_path: Path) -> None:
    theirs = made_by_hand(tmp_path)
    context = ssl.create_default_context(cafile=theirs.ca)
    context.check_hostname = False
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(theirs.certificate, theirs.key)
    with served(relay.Relay("http://127.0.0.1:1/discovery", "fusion-lab"), theirs) as port:
        assert "# TYPE up gauge" in ask(port, context)


def test_with_an_operator_only_those_with_certificates_may_scrape(files: Tls) -> None:
    gone = relay.Relay("http://127.0.0.1:1/discovery", "fusion-lab")
    context = ssl.create_default_context(cafile=files.ca)
    context.check_hostname = False
    with served(gone, files) as port:
        with pytest.raises(OSError):
            ask(port, context)
        context.load_cert_chain(files.certificate, files.key)
        assert "# TYPE up gauge" in ask(port, context)


def ask(port: int, context: ssl.SSLContext) -> str:
    connection = HTTPSConnection("127.0.0.1", port, context=context, timeout=10)
    try:
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()
    finally:
        connection.close()
