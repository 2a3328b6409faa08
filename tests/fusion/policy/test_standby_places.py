"""The order in which hosts are tried for a standby."""

from dataclasses import replace

import numpy as np

from fusion.availability.fault_tolerance.host_limits import ProtectedVms
from fusion.policy.standby_places import ProtectedVm, StandbyChoice
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import ClusterSpec
from tests.support.worlds.vrm_world import host

NAMES = np.array(list("abcd"))
VM = ProtectedVm("web-1", 2, (0,))
#: The VM is on a; b has the standby of its partner, and c has a VM that waits for a standby.
CHOICE = StandbyChoice(
    vm=VM,
    cluster=ClusterSpec(name="production", protected_vms_per_host=1),
    hosts=[replace(host(name), rack=name) for name in "abcd"],
    rules=[Rule(name="webs", kind=RuleKind.APART, vms=("web-*",))],
    protected=ProtectedVms.on(4),
    standbys=[(ProtectedVm("web-2", 2, (0,)), 1), (ProtectedVm("mail", 2, ()), 3)],
    waiting=[(VM, 0), (ProtectedVm("db", 2, ()), 2)],
)


def test_crowded_hosts_are_worst_then_those_of_partners_then_near_ones() -> None:
    found = CHOICE.avoided(0, least=NAMES == "d")
    assert ["".join(NAMES[each]) for each in found] == ["abcd", "bcd", "cd", "abd", "bd", "d"]


def test_no_room_is_kept_for_a_vm_that_is_too_large_to_be_protected() -> None:
    large = ProtectedVm("db", CHOICE.cluster.protected_vcpus_per_host + 1, ())
    assert not replace(CHOICE, waiting=[(VM, 0), (large, 2)]).crowded().any()
