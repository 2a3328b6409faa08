"""Settings of balancing, and rules for the hosts of VMs, together with the rest of the file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter.room import vms_without_room
from fusion.spec import Datacenter

FILE = """
clusters:
  - {name: production%s}
  - {name: test}
hosts:
  - {name: "cna-{}", cluster: production, count: 2, cores: 8, mhz: 2600, memory: 64GiB}
  - {name: test-1, cluster: test, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - {name: "db-{}", cluster: production, count: 3, vcpus: 1, mhz: 2000, memory: 1GiB}
  - {name: old, cluster: test, vcpus: 1, mhz: 2000, memory: 1GiB}
"""


def loaded(folder: Path, settings: str) -> Datacenter:
    (folder / "dc.yaml").write_text(FILE % f", {settings}", encoding="utf-8")
    return load(str(folder / "dc.yaml"))


@pytest.mark.parametrize(
    ("settings", "mistake"),
    [
        (
            "drs: {exceptions: [{vms: [db-1, db-9], automation: manual}]}",
            "clusters[0].drs.exceptions[0].vms[1]: VM 'db-9' not found in cluster production; "
            "did you mean db-3?",
        ),
        (
            "power_management: {least_hosts: 3}",
            "clusters[0].power_management.least_hosts: 3 hosts must stay on, but cluster "
            "production has only 2; use at most 2",
        ),
        (
            "rules: [{name: r, kind: keep-apart, vms: [db-1, old]}]",
            "clusters[0].rules[0].vms[1]: VM old is in cluster test, not production; specify a VM "
            "in production",
        ),
        (
            "rules: [{name: r, kind: vms-to-hosts, vms: db-1, hosts: test-1}]",
            "clusters[0].rules[0].hosts[0]: host test-1 is in cluster test, not production; "
            "specify a host in production",
        ),
        (
            "rules: [{name: r, kind: keep-apart, vms: 'db-*'}, "
            "{name: r, kind: keep-together, vms: 'db-*'}]",
            "clusters[0].rules[1].name: 'r' is already used by rules[0]; rename one of them",
        ),
        (
            "rules: [{name: a, kind: keep-apart, vms: 'db-*'}, "
            "{name: b, kind: keep-together, vms: [db-1, db-2]}]",
            "clusters[0].rules[1]: rules 'a' (db-* must be on different hosts) and 'b' (db-1, db-2 "
            "must be on the same host) contradict each other: db-1 and db-2 cannot do both; change "
            "or "
            "disable one of them",
        ),
        (
            "rules: [{name: a, kind: keep-apart, vms: [db-1, db-2, db-3]}]",
            "clusters[0].rules[0]: rule 'a' (db-1, db-2, db-3 must be on different hosts) can't be "
            "satisfied: 3 VMs each need their own host, but the rules allow only 2; change it, or "
            "make it a 'should' rule",
        ),
    ],
)
def test_a_mistake_has_its_place_and_a_remedy(tmp_path: Path, settings: str, mistake: str) -> None:
    with pytest.raises(DatacenterFileError) as found:
        loaded(tmp_path, settings)
    assert found.value.mistakes == (mistake,)


def test_vms_that_a_rule_leaves_without_a_host_are_found_in_advance(tmp_path: Path) -> None:
    rules = "rules: [{name: spread, kind: keep-apart, vms: 'db-*'}]"
    (shared,) = vms_without_room(loaded(tmp_path, rules))
    assert shared.vms == ("db-3",)
    assert "rule spread: db-* must be on different hosts" in shared.why
