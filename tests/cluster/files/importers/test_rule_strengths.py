"""Imported anti-affinity rules are mandatory, unless the export already violates them."""

import pytest

from cluster.files.datacenter.loader import load
from cluster.files.importers.importing import import_export
from fusion.policy.launch import place_launch

HOSTS = "Host,Cluster,# CPU,Cores per CPU,Speed,# Memory\n" + "".join(
    f"esx{number},prod,2,8,2600,65536\n" for number in (1, 2)
)
HEADER = (
    "VM,Powerstate,CPUs,Memory,Provisioned MiB,Host,Cluster,Cluster rule(s),Cluster rule name(s)"
)


@pytest.mark.parametrize(
    ("kind", "hosts", "off", "strength", "line"),
    [
        ("Anti Affinity", "12", "", "must", "HA leaves a VM off"),
        ("Anti Affinity", "121", "c", "must", "HA leaves a VM off"),
        ("Anti Affinity", "11", "", "should", "already violates"),
        ("Anti Affinity", "121", "", "should", "already violates"),
        ("Affinity", "12", "", "should", ""),
    ],
)
def test_each_vm_runs_where_it_ran(tmp_path, *, kind, hosts, off, strength, line):
    host_of = {vm: f"esx{number}" for vm, number in zip("abc", hosts, strict=False)}
    rows = [
        f"{vm},powered{'Off' if vm in off else 'On'},2,4096,40960,{host},prod,{kind},dcs"
        for vm, host in host_of.items()
    ]
    (export := tmp_path / "export").mkdir()
    (export / "RVTools_tabvInfo.csv").write_text("\n".join([HEADER, *rows, ""]))
    (export / "RVTools_tabvHost.csv").write_text(HOSTS)
    imported = import_export(export)
    (file := tmp_path / "estate.yaml").write_text(imported.text)
    datacenter = load(str(file))

    assert [rule.strength for rule in datacenter.clusters[0].rules] == [strength]
    lines = [it for it in imported.inventory.decisive_assumptions if "(dcs)" in it]
    assert [line in it for it in lines] == ([True] if line else [])
    launch = place_launch(datacenter, {})
    running = {vm: host for vm, host in host_of.items() if vm not in off}
    assert {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()} == running
