"""The lists of a datacenter after a crash, at 80 columns and with names of 20 characters."""

import re
import sys

import pytest

from cluster import Datacenter

HOSTS = [f"esx-room-a-blade-{k:03d}" for k in range(1, 6)]
WEB, LOOSE, SAFE = "patient-records-web1", "patient-records-job1", "patient-records-db01"
CLUSTER, LAN, STORE = "production-cluster-a", "production-network-a", "production-storage-a"
VM = {"vcpus": 1, "mhz": 2000, "memory": "2GiB", "boot": "5s", "nics": [{"port_group": LAN}]}
SOURCE = {
    "datacenter": "city-hospital-west-1",
    "clusters": [
        {
            "name": CLUSTER,
            "drs": True,
            "memory_overcommit": True,
            "rules": [{"name": "keep-the-nodes-apart", "kind": "keep-apart", "vms": "*-sql?"}],
        }
    ],
    "hosts": [
        {"name": name, "rack": "room-a-row-1-rack-01", "cores": 8, "mhz": 2600, "memory": "64GiB"}
        for name in HOSTS
    ],
    "storage": {
        "arrays": [
            {"name": "storage-array-room-a", "datastores": [{"name": STORE, "capacity": "4TiB"}]}
        ]
    },
    "networks": {
        "port_groups": [{"name": LAN, "subnet": LAN}],
        "subnets": [{"name": LAN, "vlan": 10, "network": "10.0.10.0/24"}],
    },
    "vms": [
        VM | {"name": WEB, "initial_host": HOSTS[0]},
        VM | {"name": LOOSE, "initial_host": HOSTS[0], "ha": False},
        VM | {"name": SAFE, "initial_host": HOSTS[1], "fault_tolerance": {"interval": "200ms"}},
        VM | {"name": "patient-records-sql{}", "count": 2},
    ],
    "guest_clusters": [
        {"name": "patient-records-sqls", "vms": "*-sql?", "volume": {"size": "1GiB"}}
    ],
    "traffic": [
        {"name": "patient-records-jobs", "from": WEB, "to": LOOSE, "port": 80, "every": "1s"}
    ],
    "clients": [{"vms": [WEB, LOOSE], "every": "1s"}],
    "services": [{"name": "patient-records-main", "needs": [{"any": LOOSE}], "objective": "99.9%"}],
}

#: Commands, each with a result that it has to show.
RESULTS = {
    "status": "down: patient-records-main for",
    "failover list": "HA is off for this VM",
    "alarm list": "HA is off for this VM",
    "events": "HA is off for this VM",
    "migration list": "moved",
    "task list": "succeeded",
    "host list": f"{HOSTS[0]} faulty",
    f"host show {HOSTS[1]}": "normal",
    f"host memory {HOSTS[1]}": SAFE,
    "vm list": f"{WEB} running",
    f"vm show {WEB}": "running",
    f"vm migrate {WEB} --dry-run": "passed",
    f"vm snapshot list {WEB}": "before-the-upgrade-1",
    "cluster list": "4/5 normal",
    "datastore list": STORE,
    "volume list": STORE,
    "ft list": "protected",
    "guest-cluster list": "active",
    "client list": LOOSE,
    "drs rule list": "keep-the-nodes-apart",
    "drs show": HOSTS[1],
    "net list": LAN,
    "net port list": WEB,
    "net top --once": WEB,
    "net traffic": LOOSE,
    f"net trace {WEB} {LOOSE} --port 80": "The packet",
}


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("home"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FUSION_HOME", folder)
        with Datacenter.simulate(SOURCE, speed=1) as dc:
            dc.hosts[HOSTS[0]].crash()
            dc.run("40s")
            dc.vms[WEB].migrate()
            dc.vms[WEB].snapshot("before-the-upgrade-1")
            dc.serve_commands()
            yield folder


@pytest.mark.parametrize("command", RESULTS)
def test_the_result_is_shown_and_each_column_is_named(command, home, fusion, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", home)
    monkeypatch.delenv("COLUMNS", raising=False)
    piped = fusion(*command.split())
    assert piped.code == 0, piped.err
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    narrow = re.sub(r"\x1b\[[0-9;]*m", "", fusion(*command.split()).out)
    assert [line for line in narrow.splitlines() if len(line) > 80 or "…" in line] == []
    assert RESULTS[command] in " ".join(narrow.split())
    titles = re.findall(r"\b[A-Z]{3,}\b", piped.out)
    assert [title for title in titles if title not in narrow] == []
    assert "Hidden" not in piped.out
