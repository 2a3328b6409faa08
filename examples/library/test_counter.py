"""Test a real server against a migration and a host failure, with pytest."""

import sys

import pytest

from cluster import Datacenter

# The program under test. Yours would be a separate file: run: [python3, "${FOLDER}/server.py"].
SERVER = """
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

class Counter(BaseHTTPRequestHandler):
    def do_GET(self):
        count = Path("count")  # in the DATA folder, which stays with the VM
        if self.path == "/next":
            Path("new").write_text(str(int(count.read_text()) + 1))
            Path("new").replace(count)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(count.read_bytes())

HTTPServer(("", 80), Counter).serve_forever()
"""
CLIENT = "from urllib.request import urlopen; print(int(urlopen('http://counter/next').read()))"

FILE = {
    "datacenter": "counting",
    "heartbeat": {"interval": "500ms", "misses": 4},
    "storage": {"lease": "3s", "renewal": "1s"},
    "platform": "none",  # quick demo timers
    "hosts": [{"name": "cna-{}", "count": 3, "cores": 4, "mhz": 2400, "memory": "16GiB"}],
    "vms": [
        {
            **{"name": "counter", "vcpus": 1, "mhz": 2000, "memory": "256MiB", "boot": "1s"},
            "program": {
                "run": [sys.executable, "server.py"],
                "files": {"server.py": SERVER, "count": "0"},
                "ready": {"http": 80},
            },
        }
    ],
    "probes": [{"name": "reads", "every": "100ms", "http": "http://counter/"}],
}


@pytest.mark.datacenter(FILE, run_programs=True)
def test_the_counter_loses_no_number(datacenter: Datacenter) -> None:
    def count() -> int:
        return int(datacenter.exec([sys.executable, "-c", CLIENT], check=True).stdout)

    vm, program = datacenter.vms["counter"], datacenter.programs["counter"]
    assert count() == 1

    vm.migrate()
    program.wait_until_ready()
    assert (count(), program.starts) == (2, 1)  # still the same process

    assert vm.host is not None
    datacenter.hosts[vm.host].crash()
    datacenter.wait_until(lambda: program.starts == 2 and program.ready)
    assert count() == 3
    assert sum("GET /next" in line.text for line in vm.logs()) >= 2

    reads = datacenter.probes["reads"]
    datacenter.wait_until(lambda: reads.state == "answering")
    print(f"users got no response for {reads.longest_gap_s:.1f} s")
