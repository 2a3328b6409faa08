"""The first files that users write: each mistake gets its fix."""

import json
import re

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.datacenter.reading.totals import excesses
from cluster.tools.chaos.file import ExperimentFileError, load
from fusion.base.valid_names import is_name, similar_name
from fusion.errors import InvalidInput
from tests.released.interfaces import fusion

DATACENTER = yaml.safe_load("""
datacenter: clinic
hosts: [{name: "esx-{}", count: 3, rack: room-a, cores: 16, mhz: 2600, memory: 128GiB}]
vms: [{name: "db-{}", count: 2, vcpus: 4, mhz: 2000, memory: 16GiB, boot: 20s}]
clients: [{vms: all, every: 1s}]
services: [{name: records, needs: [{primary: "db-*", takeover: 15s}], objective: 99.9%}]
""")
EXPERIMENT = yaml.safe_load("""
question: Are the records back within 30 s when the host of the primary dies?
datacenter: clinic.yaml
duration: 90s
faults: [{kind: host_crash, at: 10s, targets: {leader_of: records}}]
expectations: [service_lost_s of records <= 30s]
""")


def written(folder, datacenter=None, **changes):
    (folder / EXPERIMENT["datacenter"]).write_text(json.dumps(DATACENTER | (datacenter or {})))
    file = folder / "my first.yaml"
    file.write_text(json.dumps(EXPERIMENT | changes))
    return str(file)


#: An expectation that holds whatever fails. Gaps of the model appear only under a pass.
PASSES = {"expectations": ["service_lost_s >= 0s"]}


def fault(**keys):
    return {"faults": [{"kind": "host_crash", **keys}]}


@pytest.mark.parametrize(
    ("changes", "fix"),
    [
        ({"name": "mine"}, "did you mean experiment?"),
        ({"expect": ["given_up == 0"]}, "did you mean expectations?"),
        ({"experiment": "Room A"}, "try Room-A "),
        ({"experiment": "病历"}, "try name-1 "),
        ({"expectations": ["downtime of records <= 9s"]}, "did you mean downtime_s?"),
        ({"expectations": ["longest_gap_s of records <= 9s"]}, "use service_lost_s of records"),
        ({"expectations": ["availability of records >= 9%"]}, "service_availability of records"),
        ({"expectations": ["service_lost_s of db-1 <= 9s"]}, "use longest_gap_s of db-1"),
        ({"expectations": ["longest_gap_s of db <= 9s"]}, "did you mean db*?"),
        ({"expectations": ["p99 < 1s"]}, "{that: latency_p95_s of VMS <= LIMIT, when: continuous}"),
        (fault(kind="rack_failure"), "host_crash with targets: {rack: NAME}"),
        (fault(kind="vm_crash"), "did you mean guest_crash"),
        (fault(kind="pod_kill", targets={"label": "db"}), "did you mean guest_crash"),
        (fault(kind="partition", targets="db-*"), "{host_of: db-1}"),
        (fault(targets={"host_of": "db-*"}), "not a wildcard; for example, db-1"),
        ({"hypothesis": "It stays up"}, "put a sentence in question"),
        (
            {"faults": [{"kind": "host_crash", "at": at, "targets": "esx-1"} for at in (50, 5)]},
            "host_crash-2 stays active until the end unless you set lasts",
        ),
        (fault(kind="osd_down"), "disk_loss destroys all of a host's disks"),
        (fault(kind="process_kill"), "did you mean guest_crash"),
        (fault(kind="storage_path_down"), "partition with planes: storage"),
        ({"expectations": ["all VMs running"]}, "rto_s <= 30s in expectations"),
        ({"expectations": ["no data loss"]}, "expect lost_durable_entries == 0"),
        ({"expectations": ["all is well"]}, "fusion docs experiment-file#measurements"),
        (fault(kind="host_reboot"), "did you mean reboot?"),
        (fault(kind="db_host_crash"), "did you mean host_crash?"),
        (fault(kind="site_failover"), "orders: [{fail_over: GROUP}]"),
        (fault(until="9s"), "such as lasts: 30s"),
        ({"services": [{"name": "a", "needs": [{"standby": "db-2"}]}]}, 'primary: "db-*"'),
        (fault(targets="esx-*", mode="fixed-percent"), "share: 50%"),
        (fault(kind="partition", targets="esx-1", datastore="gold"), "peers: san-1"),
        (fault(targets="esx-1", grace_period=0), "if none of these fits, remove it"),
        ({"expectations": ["quorum == true"]}, "hosts_normal >= 2"),
        (fault(kind="lossy_link", targets="esx-1", percent=5), "valid keys for lossy_link: "),
        (fault(kind="slow_storage"), "use slow_link with the array as the target"),
        (
            fault(kind="reboot", targets="esx-1", downtime="9s"),
            "a different duration, use host_crash",
        ),
        (fault(kind="reboot", targets="esx-1", why="x"), "for reboot: name, kind, at, targets;"),
        (fault(kind="nas_reboot"), "is healed) or array_hang (a storage array hangs, and "),
        *(
            (fault(kind=kind, targets="esx-1"), "use partition with planes: storage")
            for kind in ("storage_disconnect", "storage_cut", "san_outage", "disk_loss")
        ),
        (fault(kind="site_trouble"), "site_loss (a power cut) or "),
        (fault(kind="slow_link", targets="esx-1", delay="1s"), "did you mean latency?"),
        ({"expectations": ["errors of db-1 != 0"]}, "for all measurements"),
        (
            {"orders": [{"enter_maintenance": "esx-1", "lasts": "1m"}]},
            "undo it with another operation, such as {at: 8m, exit_maintenance: HOST}",
        ),
        ({"expectations": ["vm_downtime_s <= 3m"]}, "use downtime_s for a VM's total downtime"),
        ({"expectations": ["duplicate_vms == 0"]}, "violations == 0 checks that no VM runs twice"),
        (fault(targets={"random": 1}), "did you mean count?"),
        (fault(targets="any"), "tests each one in turn"),
        (fault(kind="partition", targets={"between": ["a", "b"]}), "peers: {rack: room-b}"),
        (fault(kind="meteor"), "see 'fusion docs faults'"),
        (fault(kind="reboot", targets="san-1"), "array san-1 can be the target of array_crash"),
        (fault(kind="guest_crash", targets="esx-1"), "esx-1 can be the target of host_crash, "),
        (
            {"expectations": ["service_lost_s of my records <= 9s"]},
            "one name or pattern without spaces",
        ),
        (fault(kind="drain"), "enter_maintenance"),
        (fault(kind="host_failure"), "did you mean host_crash?"),
        (fault(kind="network_partition"), "did you mean partition?"),
        (fault(target="esx-1"), "target: unknown key; did you mean targets?"),
        (fault(duration="9s"), "duration: unknown key; did you mean lasts?"),
        (fault(targets="random"), "{count: 1}"),
        (fault(targets="room a"), "{rack: room-a}"),
        (fault(kind="guest_hang", targets="db-1", lasts="0s"), "must be greater than 0"),
        (fault(targets="room-a"), "{rack: room-a}"),
        (fault(targets="db-1"), "{host_of: db-1}"),
        *((fault(targets="esx-1", lasts=it), "omit lasts") for it in ("forever", "0s", "1h")),
    ],
)
def test_the_message_has_the_fix(changes, fix, tmp_path):
    with pytest.raises(ExperimentFileError, match=re.escape(fix)):
        load(written(tmp_path, **changes))


@given(st.text())
def test_a_suggested_name_is_valid(text):
    assert is_name(similar_name(text))


def test_the_files_without_a_mistake_pass(tmp_path):
    code, output = fusion("chaos", "run", written(tmp_path))
    assert code == 0, output


@pytest.mark.parametrize(("lasts", "code"), [({"lasts": "15s"}, 0), ({}, 1)])
def test_without_lasts_the_hosts_stay_dead_until_the_results_are_read(lasts, code, tmp_path):
    hosts = [DATACENTER["hosts"][0] | {"boot": "1s"}]
    changes = fault(targets={"rack": "room-a"}, **lasts) | {"expectations": ["given_up == 0"]}
    found, output = fusion("chaos", "run", written(tmp_path, {"hosts": hosts}, **changes))
    assert found == code, output


@pytest.mark.parametrize("when", ["end", "continuous", "on-chaos"])
@pytest.mark.parametrize(("tolerance", "code"), [("30s", 3), ("5s", 1)])
def test_a_tolerance_does_not_cover_a_failure_that_has_not_ended(when, tolerance, code, tmp_path):
    hypothesis = {"that": "service_up_share = 100%", "when": when, "tolerance": tolerance}
    changes = fault(targets={"rack": "room-a"}, at="5s") | {"hypotheses": [hypothesis]}
    file = written(tmp_path, duration="25s", settle="2s", expectations=[], **changes)
    found, output = fusion("chaos", "run", file)
    assert found == code, output


@pytest.mark.parametrize("kind", ["host_hang", "partition", "host_crash"])
def test_availability_does_not_depend_on_how_fast_requests_fail(kind, tmp_path):
    vms = [DATACENTER["vms"][0] | {"ha": False, "boot": "2s"}]
    bounds = ["availability of db-1 >= 20%", "availability of db-1 <= 30%"]
    changes = fault(kind=kind, targets={"host_of": "db-1"}, at="10s") | {"expectations": bounds}
    file = written(tmp_path, {"vms": vms}, duration="40s", settle="2s", **changes)
    code, output = fusion("chaos", "run", file)
    assert code == 0, output


def with_vms(**keys):
    return {"vms": [DATACENTER["vms"][0] | keys]}


def needs(**group):
    return {"services": [{"name": "records", "needs": [group]}]}


@pytest.mark.parametrize(
    ("changes", "fix"),
    [
        (needs(primary="db-*", failover="15s"), "did you mean takeover?"),
        (
            {"hosts": {"pve1": {"cores": 8}}},
            "not a mapping by name; put the name inside each entry",
        ),
        ({"hosts": [{"name": "h", "standby": True}]}, "policy: spare-hosts"),
        (needs(quorum="db-*"), "use {majority: db-*}, listing the VMs"),
        (needs(majority=2), '2 is not text; for example, majority: "db-*"'),
        (needs(majority="db-*", primary="db-*"), "a majority that elects a leader"),
        (needs(vms="db-*"), "any, all, majority or primary, or {at_least: 2, of: web-*}"),
        ({"storage": {"rack": "a"}}, "set the rack in each storage.arrays entry"),
        ({"storage": {"arrays": [{"name": "san", "mirror": "b"}]}}, "with standby: true"),
        (
            {"services": [*DATACENTER["services"], {"name": "web", "needs": [{"any": "records"}]}]},
            "to refer to that service, use {service: records}",
        ),
        ({"hosts": [DATACENTER["hosts"][0] | {"rack": "r{}"}]}, "this key doesn't accept patterns"),
        (
            {"vms": [DATACENTER["vms"][0] | {"volumes": [{"size": "1GiB", "datastore": "local"}]}]},
            "for host disks, use storage: {local: ",
        ),
        (needs(any="records"), "available: db-1, db-2"),
        ({"clusters": [{"name": "c", "drs": {"enabled": True}}]}, "use drs: false to disable DRS"),
        (
            {"clusters": [{"name": "c", "drs": {"across": "racks"}}]},
            "which may mean something else",
        ),
        (
            {"vms": [{"name": "v", "disk": "ceph:32"}]},
            "to define disks, use volumes: [{size: 32GiB, ",
        ),
        (needs(any="db-*", at_least=2), "{at_least: 2, of:"),
        (needs(any="db-*", optional=True), "under wants"),
        (with_vms(reservation="8GB"), "memory_reservation: 8GiB"),
        (
            with_vms(autoscale=2),
            "auto_scale? (Minimum and maximum number of vCPUs when scaling with the load, ",
        ),
        (with_vms(auto_scale={"min": 2}), "the number of VMs doesn't scale with the load"),
        (with_vms(shares=2), "it belongs in vms[].cpu.shares ("),
        (needs(any="db-*", min=1), "at_least? (How many of the VMs in 'of' must respond)"),
        (with_vms(restart_priority="disabled"), "use ha: false instead of this key"),
        (with_vms(restart_priority="urgent"), "use high, medium or low"),
        ({"clusters": [{"name": "c", "host_failures": 1}]}, "{policy: slots, tolerated_hosts: 1}"),
        (with_vms(load="90%"), "such as {kind: constant, percent: 40})"),
        ({"storage": [{"type": "vSAN"}]}, "like: vsan"),
        ({"rules": []}, "clusters: [{name: production, rules: [{name: spread"),
        ({"failures_to_tolerate": 1}, "set the cluster's admission"),
        ({"failures_rates": {}}, "did you mean failure_rates?"),
        (with_vms(topology_spread="zone"), "strength: should"),
        (with_vms(owner="me"), "if none of these fits, remove it"),
        ({"faults": [{"kind": "host_crash"}]}, "belong in an experiment"),
        (with_vms(type="lxc"), "use container: true"),
        (with_vms(nics=[{"type": "virtio"}]), "did you mean kind?"),
        ({"clients": [{"vms": "db-1, db-2"}]}, "a list if the key accepts several: [db-1, db-2]"),
        ({"hosts": [DATACENTER["hosts"][0] | {"cpus": 2}]}, "use sockets for the number of"),
        (with_vms(priority="high"), "did you mean restart_priority?"),
        (with_vms(storage="nas"), "such as [{size: 40GiB, datastore: ds-1}])"),
        (needs(any="db-*", port=80), "valid keys: any, all"),
        ({"clients": [{"vms": "all", "rate": 5}]}, "every: 200ms for 5 per second"),
        ({"vms": [DATACENTER["vms"][0] | {"antiAffinity": True}]}, "keep-apart"),
    ],
)
def test_the_message_about_a_datacenter_has_the_fix(changes, fix, tmp_path):
    with pytest.raises(ExperimentFileError, match=re.escape(fix)):
        load(written(tmp_path, changes))


@pytest.mark.parametrize(
    ("key", "fix"),
    [
        ("memory_gb", "did you mean memory?"),
        ("ramGB", "did you mean memory?"),
        ("cpu_cores", "did you mean cores?"),
        ("boot_time", "did you mean boot?"),
        ("boot_ms", "did you mean boot? Put the unit in the value"),
        ("site", "a file describes one site; use second_site"),
        ("vm_count", "valid keys: name, "),
        ("backup", "valid keys: name, "),
    ],
)
def test_a_key_is_suggested_only_if_it_means_the_same(key, fix, tmp_path):
    file = written(tmp_path, {"hosts": [DATACENTER["hosts"][0] | {key: 4}]})
    with pytest.raises(InvalidInput, match=re.escape(f"{key}: unknown key; {fix}")):
        load(file)


@pytest.mark.parametrize("vms", ["db-*", "db-?", "db-[12]", "db-{}", ["db-1", "d*"]])
def test_clients_and_traffic_take_the_wildcards_of_services(vms, tmp_path):
    more = {
        "vms": [*DATACENTER["vms"], {"name": "web", "vcpus": 1, "memory": "1GiB"}],
        "clients": [{"vms": vms}],
        "traffic": [{"from": vms, "to": "w*"}],
    }
    datacenter = load(written(tmp_path, more)).datacenter
    assert [client.name for client in datacenter.clients] == ["client-db-1", "client-db-2"]
    pairs = [(each.sender, each.receiver) for each in datacenter.traffic.requests]
    assert pairs == [("db-1", "web"), ("db-2", "web")]


@pytest.mark.parametrize(
    ("wildcard", "entries", "is_refused"),
    [("db-*", 1000, False), ("db-*", 1001, True), ("*", 1000, True), ("w*", 1001, False)],
)
def test_wildcards_count_towards_the_limit_of_clients(wildcard, entries, is_refused):
    vms = [{"name": "db-{}", "count": 1000}, {"name": "web"}]
    assert bool(excesses({"vms": vms, "clients": [{"vms": wildcard}] * entries})) == is_refused


def test_hosts_with_the_same_name_cause_no_mistake_about_their_racks(tmp_path):
    rule = {"name": "db", "kind": "keep-apart", "vms": "db-*", "across": "racks"}
    hosts = [DATACENTER["hosts"][0] | {"rack": rack} for rack in "ab"]
    with pytest.raises(InvalidInput, match=r"hosts\[1\]") as refusal:
        load(written(tmp_path, {"hosts": hosts, "clusters": [{"name": "c", "rules": [rule]}]}))
    assert "across" not in str(refusal.value)


@pytest.mark.parametrize("vms", ["db-*", "db-2"])
def test_a_latency_names_the_requests_that_it_leaves_out(vms, tmp_path):
    file = written(
        tmp_path,
        hypotheses=[{"that": f"latency_p95_s of {vms} <= 5s", "when": "continuous"}],
        **fault(at="5s", targets={"host_of": "db-1"}),
    )
    code, output = fusion("chaos", "run", file)
    assert code == 0, output
    assert ("held for answered requests (" in output) == (vms == "db-*")


@pytest.mark.parametrize("ha", [True, False])
def test_the_summary_names_the_vms_that_stay_off(ha, tmp_path):
    vms = [DATACENTER["vms"][0] | {"ha": ha}]
    file = written(tmp_path, {"vms": vms}, **fault(at="5s", targets={"host_of": "db-1"}))
    assert ("no HA for db-1" in fusion("chaos", "run", "--verbose", file)[1]) == (not ha)


@pytest.mark.parametrize("strength", ["must", "should"])
def test_the_summary_names_the_vms_that_wait_for_a_host(strength, tmp_path):
    rule = {"name": "apart", "kind": "keep-apart", "vms": "db-*", "strength": strength}
    hosts = [DATACENTER["hosts"][0] | {"count": 2}]
    more = {"hosts": hosts, "clusters": [{"name": "c", "rules": [rule]}]}
    changes = fault(at="2s", targets={"host_of": "db-1"}) | {"duration": "20s", "settle": "2s"}
    output = fusion("chaos", "run", "--verbose", written(tmp_path, more, **changes))[1]
    assert bool(re.search("no suitable host for db-1 .*rule apart", output)) == (strength == "must")


@pytest.mark.parametrize(
    ("kind", "targets", "why"),
    [
        ("host_crash", {"host_of": "db-1"}, "fencing of esx-1.* left; then: booting db-1"),
        ("guest_crash", "db-1", "guest failure on db-1 .vms.on_guest_fault"),
    ],
)
def test_the_summary_says_why_a_platform_has_not_restarted_a_vm(kind, targets, why, tmp_path):
    changes = fault(kind=kind, at="2s", targets=targets) | {"duration": "20s", "settle": "2s"}
    output = fusion(
        "chaos", "run", "--verbose", written(tmp_path, {"platform": "proxmox"}, **changes)
    )[1]
    assert re.search(f"db-1: down .*{why}", output, re.DOTALL), output


@pytest.mark.parametrize(
    ("text", "fix"),
    [
        ("question: Pull the cable: is it back?", "put quotes around text that contains a colon"),
        ("faults:\n  - kind: reboot\n     targets: {host_of: db}", "check the indentation"),
    ],
)
def test_a_colon_needs_quotes_or_another_indentation(text, fix, tmp_path):
    (tmp_path / "x.yaml").write_text(text)
    with pytest.raises(InvalidInput, match=fix):
        load(str(tmp_path / "x.yaml"))


@pytest.mark.parametrize(("count", "warns"), [(3, False), (4, True)])
def test_validating_an_experiment_names_vms_that_do_not_fit(count, warns, tmp_path):
    vms = [DATACENTER["vms"][0] | {"count": count}]
    clusters = [{"name": "c", "rules": [{"name": "r", "kind": "keep-apart", "vms": "db-*"}]}]
    file, report = written(tmp_path, {"vms": vms, "clusters": clusters}), tmp_path / "junit.xml"
    assert fusion("validate", file, "--junit", str(report))[0] == 0
    assert ("db-4 will not start" in report.read_text()) == warns


def test_the_line_of_a_fault_names_its_planes(tmp_path):
    cuts = [{"kind": "partition", "targets": "esx-1", "planes": "storage", "lasts": "1s"}]
    cuts.append({"kind": "partition", "targets": "esx-2", "at": "5s", "lasts": "1s"})
    file = written(tmp_path, faults=cuts, duration="20s")
    for options in ([], ["--dry-run"]):
        _, output = fusion("chaos", "run", file, *options)
        assert re.findall("partition on (\\S+) \\(planes: (.*?)\\)", output) == [
            ("esx-1", "storage")
        ]


@pytest.mark.parametrize("clients", [[{"vms": "all"}], [{"vms": "db-2"}]])
@pytest.mark.parametrize(("duration", "is_open"), [("20s", True), ("3m", False)])
def test_the_summary_names_the_vms_without_answers(clients, duration, is_open, tmp_path):
    faults = [{"kind": "host_crash", "targets": {"host_of": "db-1"}, "at": "5s"}]
    file = written(tmp_path, {"clients": clients}, faults=faults, duration=duration)
    _, output = fusion("chaos", "run", "--verbose", file)
    assert "db-1: down for" in output
    assert ("still down" in output) == is_open


def test_the_keys_of_an_order_among_the_faults_get_no_hints_for_faults(tmp_path):
    with pytest.raises(ExperimentFileError, match="exit_maintenance") as refusal:
        load(written(tmp_path, **fault(kind="maintenance", duration="8m")))
    assert "lasts" not in str(refusal.value)


@pytest.mark.parametrize("has_room", [True, False])
def test_the_summary_names_the_orders_and_the_restarts_that_waited(has_room, tmp_path):
    hosts = [DATACENTER["hosts"][0] | {"count": 3 if has_room else 2}]
    orders = [{"enter_maintenance": "esx-2"}, {"exit_maintenance": "esx-2", "at": "80s"}]
    changes = fault(at="60s", targets="esx-1") | {"orders": orders, "duration": "2m"}
    output = fusion("chaos", "run", "--verbose", written(tmp_path, {"hosts": hosts}, **changes))[1]
    assert re.findall("operation: (.*) completed", output) == [
        "enter maintenance esx-2 at 0s",
        "exit maintenance esx-2 at 1m20s",
    ]
    assert bool(re.search("no suitable host for db-1.*maintenance", output)) != has_room


def test_a_failover_does_not_get_the_reason_of_an_earlier_one(tmp_path):
    crashes = [
        {"kind": "host_crash", "at": "2s", "targets": "*", "lasts": "30s"},
        {"kind": "host_crash", "at": "91s", "targets": {"host_of": "db-1"}},
    ]
    output = fusion("chaos", "run", "--verbose", written(tmp_path, faults=crashes, duration="97s"))[
        1
    ]
    assert re.search(r"fencing of esx-3.*\s+still down: about", output), output


def test_only_a_written_objective_has_an_error_budget(tmp_path):
    services = [
        {"name": "records", "needs": [{"all": "db-*"}]},
        {"name": "strict", "needs": [{"all": "db-*"}], "objective": "99.95%"},
    ]
    changes = fault(at="2s", targets={"host_of": "db-1"}) | {"duration": "20s"}
    output = said_by(tmp_path, {"services": services}, **changes)
    assert re.findall(r"(\w+) used [\d.]+ % of its 30-day error budget", output) == ["strict"]


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ({"targets": "esx-1", "peers": "esx-2"}, ["add 'traffic'"]),
        ({"targets": "esx-1", "peers": "esx-2", "planes": "migration"}, []),
        ({"targets": "esx-1", "peers": "vrm"}, []),
        ({"targets": {"count": 1, "role": "host"}}, ["--seeds 1..20"]),
        ({"targets": "vrm", "peers": {"count": 1, "role": "host"}}, ["--seeds 1..20"]),
    ],
)
def test_the_summary_says_what_a_cut_has_not_tested(keys, said, tmp_path):
    changes = fault(kind="partition", lasts="1s", **keys) | {"duration": "5s"}
    output = fusion("chaos", "run", "--verbose", written(tmp_path, **changes))[1]
    assert "partition on" in output
    assert [each for each in ("add 'traffic'", "--seeds 1..20") if each in output] == said


@pytest.mark.parametrize(("over", "is_said"), [({}, True), ({"over": "sync"}, False)])
def test_traffic_shows_a_cut_only_to_a_service_that_names_it(over, is_said, tmp_path):
    changes = fault(kind="partition", lasts="1s", targets="esx-1", peers="esx-2")
    traffic = {"traffic": [{"name": "sync", "from": "db-1", "to": "db-2"}]}
    file = written(tmp_path, needs(all="db-2", **over) | traffic, duration="5s", **changes)
    output = fusion("chaos", "run", "--verbose", file)[1]
    assert "partition on" in output
    assert ("add 'traffic'" in output) == is_said


def said_by(tmp_path, datacenter=None, **changes):
    return " ".join(
        fusion("chaos", "run", "--verbose", written(tmp_path, datacenter, **changes))[1].split()
    )


@pytest.mark.parametrize(("lasts", "is_said"), [({}, True), ({"lasts": "20s"}, False)])
def test_more_time_is_not_the_advice_for_a_failover_without_storage(lasts, is_said, tmp_path):
    crash = {"kind": "host_crash", "at": "2s", "targets": {"leader_of": "records"}}
    faults = [crash, {"kind": "array_crash", "at": "2s", "targets": "san-1"} | lasts]
    output = said_by(tmp_path, faults=faults, duration="30s")
    assert "db-1: down for" in output
    assert ("it needs a repair or an operator" in output) == is_said


@pytest.mark.parametrize(
    ("targets", "limit", "is_said"),
    [("esx-1", "1m", True), ("esx-1", "0s", False), ("esx-*", "1m", False)],
)
def test_a_pass_for_one_host_says_nothing_about_others(targets, limit, is_said, tmp_path):
    expected = [f"service_lost_s <= {limit}"]
    changes = fault(at="2s", targets=targets) | {"duration": "25s", "expectations": expected}
    output = said_by(tmp_path, **changes)
    assert "affected VMs: db-" in output
    assert ("chaos survey" in output) == is_said


@pytest.mark.parametrize(
    ("target", "is_said"), [({"leader_of": "records"}, True), ("esx-3", False)]
)
def test_no_lost_data_says_nothing_about_a_new_leader(target, is_said, tmp_path):
    changes = fault(at="2s", targets=target) | {"expectations": ["lost_durable_entries == 0"]}
    output = said_by(tmp_path, duration="25s", **changes)
    assert "host_crash on" in output
    assert ("Replication between VMs" in output) == is_said


def test_the_summary_names_the_stall_of_a_pool(tmp_path):
    pool = {"storage": {"pools": [{"name": "tank", "like": "ceph", "hosts": "*", "disks": "1TiB"}]}}
    output = said_by(tmp_path, pool, duration="12s", **fault(at="2s", targets="esx-3"))
    assert "pool tank stalled (storage.pools.stall)" in output


@pytest.mark.parametrize(
    ("storage", "said"),
    [
        ({}, ["array_crash on san-1"]),
        ({"standby": True}, ["array_node_crash on san-1-a", "array_node_crash on san-1-b"]),
        ({"pools": [{"name": "tank", "like": "ceph", "hosts": "*", "disks": "1TiB"}]}, []),
    ],
)
def test_the_only_rack_takes_its_arrays(storage, said, tmp_path):
    changes = fault(at="2s", lasts="3s", targets={"rack": "room-a"}) | {"duration": "6s"} | PASSES
    output = said_by(tmp_path, {"storage": storage}, **changes)
    assert "host_crash on esx-1" in output
    assert re.findall(r"fault: (array\w+ on \S+) at", output) == said


def in_rooms(first, second):
    hosts = DATACENTER["hosts"][0]
    other = hosts | {"name": "far-{}", "count": second, "rack": "room-b"}
    return {"platform": "proxmox", "hosts": [hosts | {"count": first}, other]}


@pytest.mark.parametrize(
    ("hosts", "arbiter", "is_said"),
    [((3, 2), False, True), ((2, 2), False, True), ((2, 2), True, False)],
)
def test_validate_names_a_rack_that_takes_the_quorum(hosts, arbiter, is_said, tmp_path):
    cluster = {"clusters": [{"name": "c", "quorum": {"arbiter": arbiter}}]}
    written(tmp_path, in_rooms(*hosts) | cluster)
    output = fusion("validate", str(tmp_path / EXPERIMENT["datacenter"]), "--json")[1]
    notes = json.loads(output)["notes"]
    assert (
        any(it.startswith("without rack room-a, cluster c loses quorum") for it in notes) == is_said
    )


@pytest.mark.parametrize(
    ("is_off", "end"),
    [(False, "{arbiter: true} in the cluster's entry"), (True, "off-1 back into the cluster")],
)
def test_the_advice_on_votes_names_the_entry_only_for_its_key(is_off, end, tmp_path):
    datacenter = in_rooms(2, 2)
    off = datacenter["hosts"][1] | {"name": "off-{}", "count": 1, "start": False}
    datacenter["hosts"] += [off] * is_off
    written(tmp_path, datacenter)
    output = fusion("validate", str(tmp_path / EXPERIMENT["datacenter"]), "--json")[1]
    [note] = [it for it in json.loads(output)["notes"] if it.startswith("without rack room-a, cl")]
    assert f"{end}. " in note


@pytest.mark.parametrize(
    ("targets", "said"),
    [({"rack": "room-a"}, "lose quorum"), ({"host_of": "db-1"}, "restarted by HA: db-1")],
    ids=["rack", "host"],
)
def test_the_summary_says_what_the_other_hosts_did(targets, said, tmp_path):
    output = said_by(tmp_path, in_rooms(3, 2), duration="3m", **fault(at="2s", targets=targets))
    assert re.findall("lose quorum|restarted by HA: db-1", output) == [said]


@pytest.mark.parametrize(
    ("racks", "per_rack", "keys", "said"),
    [
        ("abc", 2, {}, ["give it domain: rack"]),
        (
            "ab",
            2,
            {},
            [
                "its copies and quorum need 3 racks and domain: rack; "
                "stretched clusters aren't modelled"
            ],
        ),
        ("abc", 2, {"domain": "rack"}, []),
        ("abc", 2, {"domain": "rack", "copies": 2, "minimum": 2}, []),
        ("abc", 2, {"like": "vsan"}, ["give it domain: rack"]),
        ("abc", 2, {"like": "vsan", "minimum": 2}, []),
        ("abcde", 2, {"like": "vsan", "copies": 3}, []),
        ("abcde", 2, {"like": "vsan", "copies": 3, "minimum": 2}, ["give it domain: rack"]),
        ("abc", 2, {"like": "fusionstorage"}, ["put its monitors in different racks"]),
        ("abc", 2, {"like": "fusionstorage", "monitors": ["a-1", "b-1", "c-1"]}, []),
        ("abc", 1, {}, []),
        ("a", 3, {}, []),
    ],
)
def test_validate_names_a_pool_that_one_rack_can_block(racks, per_rack, keys, said, tmp_path):
    host = DATACENTER["hosts"][0] | {"count": per_rack}
    hosts = [host | {"name": f"{rack}-{{}}", "rack": rack} for rack in racks]
    pool = {"name": "tank", "like": "ceph", "hosts": "*", "disks": "1TiB"} | keys
    written(tmp_path, {"hosts": hosts, "storage": {"pools": [pool]}})
    output = fusion("validate", str(tmp_path / EXPERIMENT["datacenter"]), "--json")[1]
    notes = json.loads(output)["notes"]
    assert [it.partition("; ")[2] for it in notes if "pool tank could block" in it] == said


@pytest.mark.parametrize(
    ("racks", "hosts", "kind", "is_said"),
    [
        ("abc", "aab", "majority", True),
        ("abc", "abc", "majority", False),
        ("abc", "aab", "any", False),
        ("abc", "aaa", "any", True),
        ("abc", "aab", "all", False),
        ("ab", "aab", "majority", False),
    ],
)
def test_validate_names_a_group_that_one_rack_takes_down(racks, hosts, kind, is_said, tmp_path):
    host, vm = DATACENTER["hosts"][0] | {"count": 1}, DATACENTER["vms"][0] | {"count": 1}
    changes = {
        "hosts": [host | {"name": rack, "rack": rack} for rack in racks],
        "vms": [vm | {"name": f"db-{at}", "initial_host": it} for at, it in enumerate(hosts)],
    }
    written(tmp_path, changes | needs(**{kind: "db-*"}))
    output = fusion("validate", str(tmp_path / EXPERIMENT["datacenter"]), "--json")[1]
    assert any("vms: [db-0, db-1, db-2]" in it for it in json.loads(output)["notes"]) == is_said


@pytest.mark.parametrize(("lasts", "is_said"), [({}, True), ({"lasts": "12s"}, False)])
def test_the_summary_says_why_a_vm_without_storage_stays(lasts, is_said, tmp_path):
    cut = fault(kind="partition", at="2s", targets={"host_of": "db-1"}, planes="storage", **lasts)
    cluster = {"clusters": [{"name": "c", "storage_fault": "wait"}]}
    output = said_by(tmp_path, cluster, duration="22s", **cut)
    assert "partition on" in output
    assert ("storage san-1 not responding still down: won't recover" in output) == is_said


@pytest.mark.parametrize(
    ("members", "lost", "is_said"), [(3, 2, True), (3, 1, False), (2, 1, False)]
)
def test_the_summary_says_that_a_primary_needs_no_majority(members, lost, is_said, tmp_path):
    vms = {"vms": [DATACENTER["vms"][0] | {"count": members}]}
    crash = fault(kind="guest_crash", at="2s", targets=["db-1", "db-2"][:lost])
    output = said_by(tmp_path, vms, duration="10s", **crash, **PASSES)
    assert "guest_crash on db-1" in output
    assert ("use majority instead of primary" in output) == is_said
