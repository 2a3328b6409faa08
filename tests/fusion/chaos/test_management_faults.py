"""Faults that only take management down."""

from dataclasses import replace

import pytest

from cluster.files.datacenter import load
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.management import affects_management
from fusion.chaos.faults.parameters import Direction, LinkCut
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Manager

NEEDED = replace(load("demo"), standby_vrm=False)
AUTONOMOUS = replace(NEEDED, manager=Manager(needed_for_ha=False))
HOSTS, VRM = tuple(host.name for host in NEEDED.hosts), ("vrm",)


@pytest.mark.parametrize(
    ("targets", "cut", "strikes"),
    [
        (VRM, LinkCut(peers=(*HOSTS, "arbiter")), True),
        (VRM, LinkCut(peers=HOSTS, planes=("management",), direction=Direction.IN), True),
        (HOSTS, LinkCut(peers=VRM), True),
        (VRM, LinkCut(peers=HOSTS, planes=("storage",)), False),
        (VRM, LinkCut(peers=HOSTS[1:]), False),
        (HOSTS[:1], LinkCut(peers=VRM), False),
        (HOSTS[:1], LinkCut(peers=(*VRM, *HOSTS[1:])), False),
        (HOSTS, LinkCut(peers=(*VRM, "arbiter")), False),
    ],
)
def test_only_a_partition_of_the_vrm_alone_from_all_hosts_is_one(targets, cut, strikes):
    fault = Fault(FaultKind.PARTITION, 0.0, 1.0, targets, cut)
    assert affects_management(fault, AUTONOMOUS) == strikes
    assert not affects_management(fault, NEEDED)


@pytest.mark.parametrize("kind", [FaultKind.VRM_CRASH, FaultKind.VRM_HANG])
def test_crashes_and_hangs_are_unless_ha_needs_the_vrm_or_a_standby_takes_over(kind):
    cases = AUTONOMOUS, NEEDED, replace(AUTONOMOUS, standby_vrm=True)
    fault = Fault(kind, 0.0, 1.0, VRM)
    assert [affects_management(fault, each) for each in cases] == [True, False, False]
