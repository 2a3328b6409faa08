"""Room for the failure of any host, of which only the doubtful ones are tried."""

from dataclasses import replace

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.availability.failover_room import FailoverRoom
from fusion.policy.availability.restarts import Waiting
from fusion.policy.migration_facts import snapshot_of
from fusion.policy.placement import FilterAndWeigh, balance
from fusion.policy.rules import Tenancy
from fusion.settings.balancing import Rule, RuleKind
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm

RULES = (Rule("apart", RuleKind.APART, ("*",)), Rule("together", RuleKind.TOGETHER, ("*",)))

#: Memory in GiB, rules, and whether it may have only every second host.
VMS = st.tuples(st.integers(1, 6), st.sampled_from([(), (), (0,), (1,)]), st.booleans())


def room_of(vms_by_host, away=None):
    hosts = [a_host(f"h{row}") for row in range(len(vms_by_host))]
    tenancy = Tenancy.of(RULES, [host.spec.name for host in hosts])
    even = np.arange(len(hosts)) % 2 == 0
    waiting = {row: [] for row in range(len(hosts))}
    for row, vms in enumerate(vms_by_host):
        for place, (gib, rules, is_bound) in enumerate(vms):
            vm = replace(a_vm(10 * row + place, gib=gib), rules=rules)
            request = replace(vm.request, allowed=even if is_bound else None)
            waiting[row].append(Waiting.of(vm.number, vm.spec, request))
            hosts[row] = hosts[row].with_vm(vm.spec, 0.0)
            tenancy.add(rules, row)
    snapshot = snapshot_of(hosts, np.arange(len(hosts)) == away, tenancy)
    return FailoverRoom(snapshot, waiting, PRODUCTION, FilterAndWeigh(balance))


@given(st.lists(st.lists(VMS, max_size=3), min_size=2, max_size=4), st.booleans())
def test_the_result_is_that_of_a_trial_for_each_host(vms_by_host, is_first_away):
    room = room_of(vms_by_host, away=0 if is_first_away else None)
    away = {0} if is_first_away else set()
    trials = [room.survives(sorted({row, *away})) for row in range(len(vms_by_host))]
    assert room.survives_any_failure() == all(trials)


def test_only_the_host_with_a_large_vm_is_tried(monkeypatch):
    tried = []
    monkeypatch.setattr(FailoverRoom, "survives", lambda _, lost: not tried.append(lost))
    small = [(2, (), False)] * 3
    room_of([small] * 20 + [[(12, (), False)]]).survives_any_failure()
    assert tried == [[20]]
