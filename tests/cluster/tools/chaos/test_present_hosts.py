"""Faults that come before the VRM knows of the last change, and ends that do."""

import json

import grpc
import pytest

from cluster.tools.chaos import quorum_effects
from tests.released.interfaces import fusion

HOSTS = [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}]
VMS = [
    {"name": f"db-{it}", "vcpus": 1, "memory": "1GiB", "boot": "2s", "initial_host": f"h{it}"}
    for it in (1, 2)
]
NO_VRM = {"kind": "vrm_crash", "at": "1s", "lasts": "20s"}
CRASH = {"kind": "host_crash", "at": "3s", "lasts": "8s", "targets": "h1"}
CUT = {"kind": "partition", "at": "3s", "lasts": "8s", "targets": "san-1"}


def result(folder, faults, condition="vrm_up = 1", duration="30s", key="hypotheses", **datacenter):
    orders = datacenter.pop("orders", [])
    (folder / "dc.yaml").write_text(json.dumps({"hosts": HOSTS, "vms": VMS} | datacenter))
    experiment = {"question": "Q?", "datacenter": "dc.yaml", "duration": duration, "faults": faults}
    (folder / "x.yaml").write_text(json.dumps(experiment | {key: [condition], "orders": orders}))
    code, output = fusion("chaos", "run", str(folder / "x.yaml"), "--json")
    assert code != 2, output
    return code, json.loads(output)["run"]


def run(*arguments, **keys):
    code, found = result(*arguments, **keys)
    return code, found["faults"][-1]["targets"]


def crash_host_of(name):
    return {"kind": "host_crash", "at": "15s", "targets": {"host_of": name}}


@pytest.mark.parametrize(
    ("earlier", "host"),
    [
        ([NO_VRM], "h1"),
        ([NO_VRM, CRASH], "h2"),
        ([{"kind": "partition", "at": "14s", "targets": "h1"}], "h2"),
        ([{"kind": "host_hang", "at": "14s", "targets": "h1"}], "h2"),
    ],
)
def test_a_fault_follows_a_protected_vm_to_its_standby(earlier, host, tmp_path):
    vms = [VMS[0] | {"fault_tolerance": True}]
    assert run(tmp_path, [*earlier, crash_host_of("db-1")], vms=vms) == (0, [host])


@pytest.mark.parametrize(
    ("earlier", "expected"),
    [
        ([NO_VRM], (0, ["h1"])),
        ([CRASH], (0, ["h2"])),
        ([NO_VRM, CRASH], (3, [])),
        ([NO_VRM, CUT | {"peers": "h1"}], (3, [])),
        ([NO_VRM, CUT | {"peers": "h2"}], (0, ["h1"])),
        ([NO_VRM, CUT | {"targets": "gateway"}], (0, ["h1"])),
    ],
)
def test_a_fault_does_not_strike_a_former_active_member(earlier, expected, tmp_path):
    more = {"guest_clusters": [{"name": "orders", "vms": "db-*"}], "clients": [{"vms": "db-2"}]}
    assert run(tmp_path, [*earlier, crash_host_of("orders")], **more) == expected


@pytest.mark.parametrize(("at", "code"), [("25.5s", 0), ("26.5s", 3)])
def test_a_crash_just_before_the_end_proves_nothing(at, code, tmp_path):
    assert run(tmp_path, [{"kind": "host_crash", "at": at, "targets": "h1"}]) == (code, ["h1"])


@pytest.mark.parametrize(
    ("fault", "needs_s"),
    [
        ({"kind": "guest_hang", "targets": "db-1"}, 34),
        ({"kind": "array_crash", "targets": "san-1"}, 13),
        ({"kind": "partition", "targets": "h1"}, 13),
        ({"kind": "partition", "targets": "h1", "planes": "management"}, 4),
        ({"kind": "partition", "targets": "h1", "peers": "h2"}, 4),
    ],
)
@pytest.mark.parametrize(("more_s", "code"), [(0.5, 0), (-0.5, 3)])
def test_a_lasting_fault_needs_the_time_until_the_vrm_notices(
    fault, needs_s, more_s, code, tmp_path
):
    found = run(tmp_path, [fault | {"at": "1.5s"}], duration=f"{1.5 + needs_s + more_s}s")
    assert found[0] == code


@pytest.mark.parametrize(
    ("hypothesis", "client", "at", "code"),
    [
        ("answered_share >= 99%", {"every": "1s"}, "25.5s", 0),
        ("answered_share >= 99%", {"every": "1s"}, "26.5s", 3),
        ("answered_share >= 99%", {"every": "2s"}, "25.5s", 3),
        ("vrm_up = 1", {"every": "1s"}, "25.5s", 3),
    ],
)
def test_clients_notice_a_crash_without_heartbeats(hypothesis, client, at, code, tmp_path):
    crash = {"kind": "host_crash", "at": at, "targets": "h1"}
    slow = {"heartbeat": {"interval": "3s"}, "clients": [{"vms": "db-2", **client}]}
    assert run(tmp_path, [crash], hypothesis, **slow)[0] == code


@pytest.mark.parametrize(("at", "code"), [("15s", 0), ("23s", 3)])
def test_a_rare_client_needs_a_request_after_the_fault(at, code, tmp_path):
    crash = {"kind": "host_crash", "at": at, "targets": "h1"}
    rare = [{"vms": "db-2", "every": "10s"}]
    assert run(tmp_path, [crash], "answered_share >= 99%", clients=rare)[0] == code


@pytest.mark.parametrize(("at", "code"), [("16.5s", 0), ("17.5s", 3)])
def test_a_cut_between_the_nodes_of_an_array_needs_a_lease(at, code, tmp_path):
    cut = {"kind": "partition", "at": at, "targets": "san-1-a", "peers": "san-1-b"}
    assert run(tmp_path, [cut], "vms_running_share >= 100%", storage={"standby": True})[0] == code


@pytest.mark.parametrize(("at", "code"), [("16.5s", 0), ("17.5s", 3)])
@pytest.mark.parametrize("durability", ["disk", "ram"])
def test_clients_need_a_lease_to_notice_lost_storage(durability, at, code, tmp_path):
    arrays = [
        {"name": f"san-{it}", "datastores": [{"name": f"ds-{it}", "capacity": "1TiB"}]}
        for it in (1, 2)
    ]
    crash = {"kind": "array_crash", "at": at, "targets": "san-2"}
    more = {"storage": {"arrays": arrays}, "clients": [{"vms": "db-2", "durability": durability}]}
    assert run(tmp_path, [crash], "answered_share >= 99%", **more)[0] == code


POOL = {"pools": [{"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB"}]}
OF_MANAGEMENT = {"kind": "partition", "targets": "h3", "planes": "management"}


@pytest.mark.parametrize(
    ("fault", "more", "needs_s"),
    [
        ({"kind": "slow_host", "targets": "h3", "percent": 9}, {}, 4),
        ({"kind": "host_crash", "targets": "h3"}, {"storage": POOL}, 8),
        ({"kind": "disk_loss", "targets": "h3"}, {"storage": POOL}, 8),
        ({"kind": "host_crash", "targets": "h3"}, {"platform": "proxmox"}, 4),
        ({"kind": "array_node_crash", "targets": "san-1-b"}, {"storage": {"standby": True}}, 13),
        (OF_MANAGEMENT | {"peers": "vrm"}, {"platform": "proxmox"}, 4),
        (OF_MANAGEMENT, {"clusters": [{"name": "c", "isolation_response": "stop"}]}, 13),
    ],
)
def test_a_fault_needs_the_time_of_the_timers_that_it_starts(fault, more, needs_s, tmp_path):
    faults, hosts = [fault | {"at": "2s"}], [HOSTS[0] | {"count": 3}]
    for more_s, code in ((3, 0), (1, 3)):
        assert (
            run(tmp_path, faults, duration=f"{needs_s + more_s}s", hosts=hosts, **more)[0] == code
        )


def crash(host, at="10s", **more):
    return {"kind": "host_crash", "targets": host, "at": at} | more


ONE_OFF = [*HOSTS, HOSTS[0] | {"count": 1, "first": 3, "start": False}]
WITH_ARBITER = {"hosts": HOSTS, "clusters": [{"name": "c", "quorum": {"arbiter": True}}]}
OF_ARBITER = {"kind": "partition", "targets": "h1", "peers": "arbiter", "at": "12s"}


@pytest.mark.parametrize(
    ("faults", "more", "code"),
    [
        ([crash("h2")], {}, 0),
        ([crash("h2")], {"hosts": ONE_OFF}, 3),
        ([crash("h2")], {"orders": [{"at": "1s", "power_off": "h3"}]}, 3),
        ([crash("h2")], {"orders": [{"at": "28s", "power_off": "h3"}]}, 3),
        ([OF_MANAGEMENT | {"at": "9s"}, crash("h2")], {}, 3),
        ([OF_MANAGEMENT | {"targets": "h1", "at": "25s"}], {}, 3),
        ([OF_MANAGEMENT | {"targets": "h1", "peers": "h2"}], {}, 0),
        ([crash("h3", "24s", kind="reboot"), crash("h2", "25s")], {}, 3),
        ([crash("h3", "2s"), crash("h2", lasts="5s")], {}, 3),
        ([crash("h3", "2s", lasts="1s"), crash("h2")], {}, 3),
        ([crash("h3", "2s"), crash("h2", lasts="1s", kind="host_hang")], {}, 0),
        ([crash("h2")], WITH_ARBITER, 0),
        ([crash("h2"), OF_ARBITER], WITH_ARBITER, 3),
        ([OF_ARBITER], WITH_ARBITER, 0),
    ],
)
def test_the_last_vote_of_a_majority_needs_the_time_of_the_watchdog(faults, more, code, tmp_path):
    more = {"hosts": [HOSTS[0] | {"count": 3}], "platform": "proxmox"} | more
    assert run(tmp_path, faults, **more)[0] == code


class SilentWatchdogs:
    def __init__(self, channel):
        self.ReadWatchdogs = self.refuse

    async def refuse(self, request, timeout):
        empty = grpc.aio.Metadata()
        raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, empty, empty)


@pytest.mark.parametrize(
    ("loss", "effects"),
    [({"targets": "paris"}, 0), ({"targets": "paris", "lasts": "5s"}, 1), ({"targets": "lyon"}, 1)],
)
def test_only_a_site_that_stays_lost_needs_no_watchdogs(loss, effects, tmp_path, monkeypatch):
    monkeypatch.setattr(quorum_effects, "WatchdogsStub", SilentWatchdogs)
    sites = {"datacenter": "paris", "second_site": {"name": "lyon"}, "platform": "proxmox"}
    hosts = [HOSTS[0] | {"count": 3}]
    found = result(tmp_path, [{"kind": "site_loss", "at": "2s"} | loss], hosts=hosts, **sites)[1]
    assert len(found["quorum_effects"]) == effects


@pytest.mark.parametrize(("duration", "code"), [("58s", 3), ("63s", 3), ("70s", 0)])
def test_a_reset_needs_the_time_to_show(duration, code, tmp_path):
    more = {"hosts": [HOSTS[0] | {"count": 3}], "platform": "proxmox"}
    assert run(tmp_path, [crash(["h2", "h3"], "2s")], duration=duration, **more)[0] == code


@pytest.mark.parametrize(("duration", "code"), [("72s", 3), ("100s", 1)])
def test_a_rare_client_needs_its_next_request_after_a_reset(duration, code, tmp_path):
    more = {"hosts": [HOSTS[0] | {"count": 3}], "vms": VMS[:1], "platform": "proxmox"}
    more["clients"] = [{"vms": "db-1", "every": "30s"}]
    faults = [crash(["h2", "h3"], "2s")]
    assert run(tmp_path, faults, "errors <= 0", duration, "expectations", **more)[0] == code


@pytest.mark.parametrize(("at", "code"), [("25.5s", 3), ("2s", 0)])
def test_a_host_that_stays_on_without_its_quorum_has_to_be_missed(at, code, tmp_path):
    more = {"hosts": [HOSTS[0] | {"count": 3}], "vms": [VMS[0] | {"ha": False}]}
    assert run(tmp_path, [crash(["h2", "h3"], at)], platform="proxmox", **more)[0] == code


@pytest.mark.parametrize(("duration", "code"), [("36s", 0), ("30s", 3)])
def test_rare_traffic_needs_its_next_request_after_the_lease(duration, code, tmp_path):
    cut = {"kind": "partition", "at": "2s", "targets": "h3", "planes": "storage"}
    more = {
        "hosts": [HOSTS[0] | {"count": 3}],
        "traffic": [{"from": "db-1", "to": "db-2", "every": "20s"}],
    }
    assert run(tmp_path, [cut], "traffic_errors <= 0", duration, "expectations", **more)[0] == code
