"""Loads that the VRM knows: each process of hosts reports them at an instant of its own."""

import numpy as np

from fusion.hosts.heartbeats import POWER_ON_S, delays_s
from fusion.studies.decisions.heartbeats import MOST_INSTANTS, Heartbeats
from fusion.studies.state import State
from tests.fusion.studies.estates import HOUR_S, estate, host, vm

INTERVAL_S = 600.0


def reported(hosts, at_s, **options):
    """Return the reported loads of one VM per host, whose loads rise from 10 to 90 % at 1 h."""
    loads = [[10] * hosts, [90] * hosts]
    found = estate([host()] * hosts, [vm()] * hosts, loads, heartbeat_s=INTERVAL_S, **options)
    off, none = np.zeros(hosts, dtype=np.bool_), np.full(hosts, -1)
    state = State(found, at_s, np.arange(hosts), none, on=~off, booting=off)
    return Heartbeats(found).demand_mhz(state) / found.load.full_mhz


def test_one_process_has_reported_a_jump_and_another_has_not():
    late_s = np.repeat(delays_s(1, INTERVAL_S, 2), 2)
    between_s = HOUR_S + POWER_ON_S + late_s.mean()
    expected = np.where(late_s < late_s.mean(), 0.9, 0.1)
    assert reported(4, between_s, hosts_per_actor=2).tolist() == expected.tolist()
    assert reported(4, HOUR_S + INTERVAL_S + 1, hosts_per_actor=2).tolist() == [0.9] * 4


def test_many_processes_share_instants():
    late_s, at_s = delays_s(1, INTERVAL_S, 200), INTERVAL_S / 2
    loads = reported(200, HOUR_S + POWER_ON_S + at_s)
    near = abs(late_s - at_s) <= INTERVAL_S / MOST_INSTANTS
    assert 0 < near.sum() < 50
    assert loads[~near].tolist() == np.where(late_s < at_s, 0.9, 0.1)[~near].tolist()
