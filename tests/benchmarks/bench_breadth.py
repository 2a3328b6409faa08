"""CPU time of everyday features, through each interface, on one estate.

``python -m tests.benchmarks.bench_breadth PART`` prints the seconds of each step as JSON. It works
in the current folder, which has ``estate.yaml`` and ``host-dies.yaml`` from ``test_breadth.py``.
"""

import json
import shutil
import subprocess
import sys
import time
import urllib.request
from contextlib import contextmanager
from pathlib import Path

from cluster import Datacenter
from cluster.live.run.processes import processes_of
from cluster.live.run.run_state import find
from tests.benchmarks.commands import children_s
from tests.benchmarks.https_client import Client
from tests.benchmarks.launched import cpu_s_of

#: A VM on an array, and one on the vSAN.
WEB, ON_VSAN = "c1-web-1", "vsan-web-1"
#: Steps on single objects are repeated for this many.
SOME = 20
#: Operations that return without passing much emulated time; each leaves what the next ones need.
QUICK = {
    "status": lambda dc: dc.status(),
    "list VMs": lambda dc: dc.vms.to_dicts(),
    "list hosts": lambda dc: dc.hosts.to_dicts(),
    "list clusters": lambda dc: dc.clusters.to_dicts(),
    "list datastores": lambda dc: dc.datastores.to_dicts(),
    "list ports": lambda dc: dc.net.ports.to_dicts(),
    "read each VM": lambda dc: [(vm.state, vm.host) for vm in dc.vms],
    "read each volume": lambda dc: [volume.to_dict() for volume in dc.volumes],
    "show 20 VMs": lambda dc: [vm.show() for vm in list(dc.vms)[:SOME]],
    "show a service": lambda dc: dc.services["c1"].account(),
    "run DRS": lambda dc: dc.drs.run("c1"),
    "trace a packet": lambda dc: dc.net.trace(WEB, "c1-web-2", port=80),
    "plan a roll": lambda dc: dc.hosts.roll_maintenance(cluster="c1", dry_run=True),
    "audit volumes": lambda dc: dc.volumes.audit(),
    "snapshot": lambda dc: dc.vms[WEB].snapshot("one"),
    "snapshot on the vSAN": lambda dc: dc.vms[ON_VSAN].snapshot("one"),
    "clone": lambda dc: dc.vms[WEB].clone("copy"),
    "create 20 volumes": lambda dc: create_volumes(dc, "c1-1"),
    "create 20 volumes on the vSAN": lambda dc: create_volumes(dc, "tank"),
    "create 20 VMs": lambda dc: [dc.vms.create(f"c1-new-{n}", cluster="c1") for n in range(SOME)],
    "change 20 VMs": lambda dc: [vm.set(cpu_shares=500) for vm in dc.vms.matching("c1-new-*")],
    "delete 20 VMs": lambda dc: [vm.delete() for vm in dc.vms.matching("c1-new-*")],
    "save": lambda dc: dc.save_state(Path("state").absolute()),
}
#: Operations whose cost depends on the emulated time that they take.
SLOW = {
    "run 1m": lambda dc: dc.run("1m"),
    "migrate": lambda dc: dc.vms[WEB].migrate(),
    "maintenance": lambda dc: dc.hosts[dc.vms[WEB].host].enter_maintenance(),
    "forecast": lambda dc: dc.forecast("host_crash", dc.vms[WEB].host),
    "lose a vSAN host, 2m": lambda dc: (dc.fault("host_crash", dc.vms[ON_VSAN].host), dc.run("2m")),
}
READING = ["status", "vm list", "host list", "volume list", f"vm show {WEB}", "service show c1"]
OFFLINE = [
    "validate estate.yaml",
    "study estate.yaml",
    "sim estate.yaml --for 10m",
    "sim estate.yaml --for 2m --out run",
    "console ./run --to run.html",
    "chaos run host-dies.yaml --report report",
    *(["observe show ./run --exit"] if shutil.which("prometheus") else []),
]

spent_s = {}
#: Processes of the launched datacenter, whose time counts too.
server_pids = []


def cpu_s():
    return time.process_time() + children_s() + sum(map(cpu_s_of, server_pids))


@contextmanager
def step(name):
    before_s = cpu_s()
    yield
    spent_s[name] = cpu_s() - before_s


def fusion(line):
    command = [Path(sys.executable).with_name("fusion"), *line.split()]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, (line, ended.stdout, ended.stderr)


def time_commands(lines):
    for line in lines:
        with step(f"fusion {line}"):
            fusion(line)


def create_volumes(dc, datastore):
    for number in range(SOME):
        dc.volumes.create(f"{datastore}-{number}", size="10GiB", datastore=datastore)


def library():
    with step("launch"):
        dc = Datacenter.simulate("estate.yaml")
    with dc:
        for name, operation in (QUICK | SLOW).items():
            with step(name):
                operation(dc)
    with step("resume"):
        dc = Datacenter.simulate(Path("state").absolute())
    dc.close()


@contextmanager
def launch(arguments):
    line = f"up {arguments} --world simulated --api --detach"
    with step(f"fusion up {arguments}"):
        fusion(line)
        run = find(None)
        server_pids.extend({each.pid for each in (run.launcher, *processes_of(run))})
    try:
        fusion("time pause")
        yield run
    finally:
        server_pids.clear()
        fusion("down")


def use_rest(client):
    with step("REST: list VMs"):
        vms = [vm["uri"] for vm in json.loads(client.read(f"{client.site}/vms"))["vms"]]
    with step("REST: list hosts"):
        client.read(f"{client.site}/hosts")
    with step("REST: list volumes"):
        client.read(f"{client.site}/volumes")
    for name, method, path, content in (
        ("read", "GET", "", None),
        ("describe", "PUT", "", {"description": "in use"}),
        ("change", "PUT", "", {"cpu": {"weight": 700}}),
        ("pause", "POST", "/action/pause", {}),
    ):
        with step(f"REST: {name} 20 VMs"):
            for vm in vms[:SOME]:
                client.send(method, vm + path, content)


def served():
    with launch("estate.yaml") as run:
        time_commands([*READING, "state save one", "console --to live.html"])
        client = Client(run)
        use_rest(client)
        client.close()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with step("scrape"):
            for url in set(run.metrics_urls.values()):
                with direct.open(url, timeout=300) as page:
                    page.read()
    with launch("--resume"):
        pass


PARTS = {"library": library, "served": served, "commands": lambda: time_commands(OFFLINE)}

if __name__ == "__main__":
    PARTS[sys.argv[1]]()
    print(json.dumps(spent_s))
