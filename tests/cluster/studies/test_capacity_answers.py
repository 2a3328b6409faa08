"""Answers to planners for small files, each of which can be computed by hand."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import FEWEST_HOSTS, HEADROOM, Answers, answers

DAY_S = 86_400.0

#: Hosts and VMs that are always busy.
BUSY = "workload: {kind: constant, percent: 100}"


@pytest.fixture
def ask(tmp_path: Path):
    def answer(text: str, *questions: str) -> Answers:
        file = tmp_path / "dc.yaml"
        file.write_text(text)
        lost = [each for each in questions if ":" in each]
        asked = [each for each in questions if ":" not in each]
        return answers(check_file(str(file)), lost, asked, DAY_S)

    return answer


def test_a_loss_that_overloads_one_host(ask):
    found = ask(
        f"""
hosts: [{{name: "h-{{}}", count: 3, cores: 10, mhz: 2000, memory: 256GiB, dom0: none}}]
vms: [{{name: "vm-{{}}", count: 3, vcpus: 6, mhz: 2000, memory: 4GiB, {BUSY}}}]
""",
        "host:any",
    )
    for loss in found.losses["host:any"]:
        assert not loss.left_out
        assert (loss.cpu_load, loss.cpu_short) == (pytest.approx(1.2), 1.0)
        assert loss.busiest not in loss.hosts


def test_hosts_that_are_off_are_no_room(ask):
    found = ask(
        """
hosts:
  - {name: "h-{}", count: 2, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}
  - {name: spare, cores: 16, mhz: 2000, memory: 64GiB, dom0: none, start: false}
vms: [{name: "vm-{}", count: 4, vcpus: 2, mhz: 2000, memory: 16GiB}]
""",
        "host:h-1",
        HEADROOM,
        FEWEST_HOSTS,
    )
    assert found.losses["host:h-1"][0].memory_load == 1.0
    assert found.headroom is not None
    assert [(each.now, each.after_a_failure) for each in found.headroom] == [(4, 0)]
    assert found.fewest is not None
    assert found.fewest[0].with_a_spare == 2


@pytest.mark.parametrize(
    ("text", "enough", "with_a_spare", "limit"),
    [
        (  # memory is plentiful, processors are not
            f"""
hosts:
  - {{name: "mem-{{}}", count: 2, cores: 8, mhz: 2000, memory: 2048GiB, dom0: none}}
  - {{name: "cpu-{{}}", count: 2, cores: 64, mhz: 2000, memory: 128GiB, dom0: none}}
vms: [{{name: "vm-{{:02d}}", count: 60, vcpus: 1, mhz: 2000, memory: 1GiB, {BUSY}}}]
""",
            1,
            2,
            "processors",
        ),
        (
            """
clusters: [{name: a, rules: [{name: one, kind: keep-together, vms: ["t-*"]}]}]
hosts: [{name: "a-{}", cluster: a, count: 4, cores: 16, mhz: 2000, memory: 64GiB, dom0: none}]
vms:
  - {name: "t-{}", count: 3, vcpus: 2, mhz: 2000, memory: 16GiB}
  - {name: "u-{}", count: 3, vcpus: 2, mhz: 2000, memory: 32GiB}
""",
            3,
            4,
            "memory",
        ),
        (
            """
hosts: [{name: "h{}", count: 3, cores: 16, mhz: 2000, memory: 35GiB}]
vms: [{name: ft, vcpus: 1, mhz: 1000, memory: 24GiB, fault_tolerance: true}]
""",
            2,
            2,
            "hosts for standbys",
        ),
        (
            "hosts: [{name: 'h{}', count: 2, cores: 16, mhz: 2000, memory: 35GiB}]",
            0,
            0,
            "nothing",
        ),
        (
            """
clusters: [{name: c, admission: {policy: slots, tolerated_hosts: 1}}]
hosts: [{name: "h{}", count: 4, cores: 16, mhz: 2000, memory: 32GiB, dom0: none}]
vms: [{name: "vm-{}", count: 4, vcpus: 1, mhz: 1000, memory: 8GiB}]
""",
            2,
            2,
            "admission control",
        ),
        (
            """
clusters: [{name: c, rules: [{name: apart, kind: keep-apart, vms: ["*"]}]}]
hosts: [{name: "h{}", count: 4, cores: 16, mhz: 2000, memory: 32GiB, dom0: none}]
vms: [{name: "vm-{}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB}]
""",
            3,
            4,
            "hosts for rules",
        ),
    ],
    ids=["unequal", "together", "standby", "no VMs", "admission", "apart"],
)
def test_fewest_hosts(ask, text, enough, with_a_spare, limit):
    (found,) = ask(text, FEWEST_HOSTS).fewest
    assert (found.enough, found.with_a_spare, found.limit) == (enough, with_a_spare, limit)


@pytest.mark.parametrize(
    ("text", "more", "why"),
    [
        (
            """
clusters: [{name: c, admission: {policy: percentage, cpu: 25, memory: 25}}]
hosts: [{name: "h{}", count: 4, cores: 16, mhz: 2000, memory: 16GiB, dom0: none}]
vms: [{name: "vm-{}", count: 8, vcpus: 1, mhz: 1000, memory: 4GiB}]
""",
            4,
            "cluster c reserves 25 % of its CPU and 25 % of its memory",
        ),
        (  # VMs without a host are none that admission control counts
            """
clusters: [{name: c, admission: {policy: percentage, cpu: 25, memory: 25}}]
hosts: [{name: "h{}", count: 4, cores: 16, mhz: 2000, memory: 16GiB, dom0: none}]
vms:
  - {name: "vm-{}", count: 3, vcpus: 1, mhz: 1000, memory: 8GiB}
  - {name: "away-{}", count: 2, vcpus: 1, mhz: 1000, memory: 12GiB, pinned_to: h1}
""",
            3,
            "cluster c reserves 25 % of its CPU and 25 % of its memory",
        ),
        (
            """
storage: {arrays: [{name: san, datastores: [{name: gold, capacity: 500GiB}]}]}
hosts: [{name: h, cores: 16, mhz: 2000, memory: 256GiB, dom0: none}]
vms:
  - name: "vm-{}"
    count: 4
    vcpus: 1
    mhz: 100
    memory: 1GiB
    volumes: [{size: 100GiB, thin: false}]
""",
            1,
            "datastore gold has 0 B free, but the VM's thick volumes need 100 GiB",
        ),
        (
            """
hosts: [{name: "h{}", count: 2, cores: 10, mhz: 1000, memory: 64GiB, dom0: none}]
vms: [{name: "vm-{}", count: 2, vcpus: 4, mhz: 1000, memory: 1GiB, cpu: {reservation: 4000}}]
""",
            2,
            "2 lack unreserved CPU (at most 2000 MHz, 4000 MHz needed)",
        ),
        (
            """
hosts: [{name: "h{}", count: 2, cores: 16, mhz: 2000, memory: 35GiB}]
vms:
  - {name: ft, vcpus: 1, mhz: 1000, memory: 24GiB, fault_tolerance: true}
  - {name: more, vcpus: 1, mhz: 1000, memory: 24GiB, start: false}
""",
            0,
            "2 lack memory (at most 8 GiB free, 24 GiB needed)",
        ),
        (
            """
hosts: [{name: "h{}", count: 2, cores: 16, mhz: 2000, memory: 32GiB, dom0: none}]
vms: [{name: ft, vcpus: 1, mhz: 1000, memory: 4GiB, fault_tolerance: true}]
""",
            3,
            "limited to 4 protected VMs with 8 vCPUs",
        ),
        (
            """
clusters: [{name: c, rules: [{name: one, kind: keep-together, vms: ["vm-*"]}]}]
hosts: [{name: "h{}", count: 2, cores: 16, mhz: 2000, memory: 16GiB, dom0: none}]
vms: [{name: "vm-{}", count: 2, vcpus: 1, mhz: 1000, memory: 4GiB}]
""",
            6,
            "2 lack memory (at most 0 B free, 4 GiB needed)",
        ),
        (
            """
hosts: [{name: h, cores: 16, mhz: 2000, memory: 17404MiB, dom0: none}]
vms: [{name: a, vcpus: 1, mhz: 1000, memory: 1GiB}, {name: b, vcpus: 1, mhz: 1000, memory: 16GiB}]
""",
            0,
            "(at most 15.996 GiB free, 16 GiB needed)",
        ),
    ],
    ids=[
        "admission",
        "left out",
        "datastore",
        "reservation",
        "standby",
        "limits",
        "together",
        "exact",
    ],
)
def test_headroom(ask, text, more, why):
    found = ask(text, HEADROOM).headroom[0 if "away" in text else -1]
    assert (found.now, why in found.why) == (more, True), found.why


def test_a_standby_keeps_its_memory(ask):
    """Beside a protected VM and its standby, two hosts have no room for the VM of the third."""
    found = ask(
        """
hosts: [{name: "h{}", count: 3, cores: 16, mhz: 2000, memory: 35GiB}]
vms:
  - {name: ft, vcpus: 1, mhz: 1000, memory: 24GiB, fault_tolerance: true, initial_host: h1}
  - {name: x, vcpus: 1, mhz: 1000, memory: 24GiB, initial_host: h3}
""",
        "host:any",
    )
    without = [[each.vms for each in loss.left_out] for loss in found.losses["host:any"]]
    assert without == [[], [], [("x",)]]
    assert [loss.without_standby for loss in found.losses["host:any"]] == [1, 1, 0]
