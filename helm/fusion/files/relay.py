"""Relay for the metrics of all processes of a datacenter, on one page for one scrape.

The metrics of all processes are at ports of the loopback of the head's pod, which no Service can
list. Like Prometheus, the relay finds them by the VRM's HTTP service discovery and scrapes them. It
adds the labels that Prometheus would add (``job``, ``instance``, ``role``, ``process``), and
``up``.
"""

from __future__ import annotations

import argparse
import json
import re
import ssl
import threading
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from urllib.parse import urlsplit

from cluster.live.network import tls
from cluster.live.network.tls import Tls

TIMEOUT_S = 4.0  # less than any scraper's
PARALLEL_SCRAPES = 16
CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
_NAME = re.compile(r"[a-zA-Z_:][a-zA-Z0-9_:]*")


@dataclass(frozen=True, slots=True)
class Target:
    """A process to scrape, with the labels of all its samples."""

    url: str
    labels: str  # in the format between braces


@dataclass(slots=True)
class Family:
    """All lines of one metric: its comments once, then all samples."""

    comments: dict[str, str] = field(default_factory=dict)  # by kind: HELP, TYPE
    samples: list[str] = field(default_factory=list)


def targets_of(document: str, job: str) -> list[Target]:
    """Return the targets in a document of Prometheus' HTTP service discovery."""
    found = []
    for group in json.loads(document):
        given = group["labels"]
        path = given.get("__metrics_path__", "/metrics")
        kept = {name: value for name, value in given.items() if not name.startswith("__")}
        for address in group["targets"]:
            labels = {"job": job, "instance": address, **kept}
            text = ",".join(f"{name}={json.dumps(value)}" for name, value in labels.items())
            found.append(Target(f"http://{address}{path}", text))
    return found


def merged(pages: Iterable[tuple[Target, str | None]]) -> str:
    """Merge the pages of all targets; the page is None where a target did not respond."""
    families = {
        "up": Family(
            {"HELP": "HELP up 1 if the process responded, else 0.", "TYPE": "TYPE up gauge"}
        )
    }
    for target, text in pages:
        families["up"].samples.append(f"up{{{target.labels}}} {int(text is not None)}")
        family = Family()
        for line in (text or "").splitlines():
            if line.startswith(("# HELP ", "# TYPE ")):
                _, kind, name, *_ = line.split(" ", 3)
                family = families.setdefault(name, Family())
                family.comments.setdefault(kind, line[2:])
            elif line and not line.startswith("#"):
                family.samples.append(_labelled(line, target.labels))
    lines = []
    for family in families.values():
        lines += [f"# {comment}" for comment in family.comments.values()]
        lines += family.samples
    return "\n".join(lines) + "\n"


def _labelled(sample: str, labels: str) -> str:
    name = _NAME.match(sample)
    assert name, sample
    rest = sample[name.end() :]
    if rest.startswith("{"):
        return f"{name[0]}{{{labels},{rest[1:]}"
    return f"{name[0]}{{{labels}}}{rest}"


class Relay:
    """Scrapes all processes of one datacenter on request."""

    def __init__(self, discovery_url: str, job: str) -> None:
        self._discovery = Target(discovery_url, "")
        self._job = job
        self._known: list[Target] = []
        self._scrapers = ThreadPoolExecutor(PARALLEL_SCRAPES, thread_name_prefix="scraper")

    def page(self) -> str:
        """Return the current metrics of all targets; without the VRM, its last list applies."""
        document = self._fetch(self._discovery)
        if document is not None:
            self._known = targets_of(document, self._job)
        known = self._known
        return merged(zip(known, self._scrapers.map(self._fetch, known), strict=True))

    def _fetch(self, target: Target) -> str | None:
        url = urlsplit(target.url)
        connection = HTTPConnection(url.hostname or "", url.port, timeout=TIMEOUT_S)
        try:
            connection.request("GET", url.path)
            answer = connection.getresponse()
            text = answer.read().decode()
        except OSError, HTTPException, ValueError:
            return None
        finally:
            connection.close()
        return text if answer.status == 200 else None


def _context(files: Tls) -> ssl.SSLContext:
    """Return a context that requires certificates of the datacenter's authority, as gRPC does.

    By default, Python would also refuse authorities without a declared key usage.
    """
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=files.ca)
    context.load_cert_chain(files.certificate, files.key)
    context.verify_mode = ssl.CERT_REQUIRED
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


class Server(ThreadingHTTPServer):
    """Serves the page of ``relay``, by mutual TLS or, without ``files``, in plain HTTP."""

    daemon_threads = True

    def __init__(self, address: tuple[str, int], relay: Relay, files: Tls | None) -> None:
        super().__init__(address, _handler(relay))
        if files is not None:
            # Handshakes run in the thread of the request: a silent client blocks no other.
            self.socket = _context(files).wrap_socket(
                self.socket, server_side=True, do_handshake_on_connect=False
            )

    def server_bind(self) -> None:
        TCPServer.server_bind(self)  # the inherited method would query the name service


def _handler(relay: Relay) -> type[BaseHTTPRequestHandler]:
    one_at_a_time = threading.Lock()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        timeout = 60.0

        def do_GET(self) -> None:
            found = self.path.partition("?")[0] == "/metrics"
            with one_at_a_time:
                body = (relay.page() if found else "metrics are at /metrics\n").encode()
            self.send_response(200 if found else 404)
            self.send_header("Content-Type", CONTENT_TYPE if found else "text/plain")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            return  # a line per scrape would hide all others

    return Handler


def main() -> None:
    parser = argparse.ArgumentParser(description="serve the metrics of a whole datacenter")
    parser.add_argument("--discovery", required=True, help="URL of the VRM's service discovery")
    parser.add_argument("--job", required=True, help="label 'job' of all samples")
    parser.add_argument("--listen", required=True, help="host:port")
    parser.add_argument("--plain", action="store_true", help="serve plain HTTP instead of TLS")
    options = parser.parse_args()
    files = tls.from_environment()
    host, _, port = options.listen.rpartition(":")
    relay = Relay(options.discovery, options.job)
    Server((host, int(port)), relay, None if options.plain else files).serve_forever()


if __name__ == "__main__":
    main()
