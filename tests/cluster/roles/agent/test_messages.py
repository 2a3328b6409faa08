"""Pure parts of the agent: schedule, registrations, differences of views, and reports."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.roles.agent.host.membership import Membership
from cluster.roles.agent.host.schedule import IntervalSchedule
from cluster.roles.agent.host.view_diff import changed_vms
from cluster.roles.agent.reporting.messages import (
    MAX_REUSES,
    ReportMessage,
    list_hosts_reply,
    register_request,
    report_request,
)
from cluster.rpc.figures import from_message
from cluster.rpc.v1 import registry_pb2
from cluster.runtime.role import Endpoint
from fusion.errors import Refused
from fusion.fleet.fleet import Fleet
from tests.support.worlds.agent_world import RUNNING, STARTING, host, vm

HOSTS = tuple(host(name) for name in ("cna-01", "cna-02", "cna-03"))


def fleet() -> Fleet:
    """Return three hosts: two VMs on the first, none on the second, one booting on the third."""
    made = Fleet(HOSTS)
    for each in HOSTS:
        made.power_on(each.name)
    made.start("cna-01", 11, vm("a"), seed=1)
    made.start("cna-03", 2, vm("c", boot_s=60.0), seed=1)
    made.start("cna-01", 5, vm("b"), seed=1)
    made.advance(1.0)
    return made


def test_a_report_refers_to_hosts_by_their_index_in_the_message() -> None:
    view = fleet().view()
    report = report_request(
        view, {"cna-03": 7, "cna-01": 2}, {"cna-03": 11, "cna-01": 12}, sequence=5
    )
    assert (list(report.session), report.sequence) == ([12, 11], 5)
    assert list(report.host) == ["cna-01", "cna-03"]
    assert list(report.incarnation) == [2, 7]
    assert from_message(report.figures, 2)[1].tolist() == [4000.0, 2000.0]
    assert list(report.memory_used_bytes) == [4 << 30, 2 << 30]
    assert list(report.vms.vm_number) == [5, 11, 2]
    assert list(report.vms.host_row) == [0, 0, 1]
    assert list(report.vms.state) == [RUNNING, RUNNING, STARTING]


def test_a_reused_report_equals_a_new_one() -> None:
    hosts, kept = fleet(), ReportMessage()
    every = {host.name: 1 for host in HOSTS}

    def check(
        incarnations: dict[str, int], sessions: dict[str, int], sequence: int, since: int
    ) -> None:
        view = hosts.view()
        for repeated in (0, 1):
            told = view, incarnations, sessions, 2 * sequence + repeated
            expected = report_request(*told)
            expected.since, expected.figures_since = 2 * since, 2 * sequence
            assert kept.write(*told) == expected

    check(every, every, 1, since=1)
    hosts.advance(31.0)  # only figures change
    check(every, every, 2, since=1)
    check(every, {**every, "cna-02": 2}, 3, since=3)
    check({**every, "cna-03": 2}, every, 4, since=4)
    part = {"cna-03": 1}
    check(part, part, 5, since=5)
    check(part, part, 6, since=5)
    hosts.advance(62.0)  # a guest has booted
    check(every, every, 7, since=7)
    hosts.power_off("cna-01")
    check(every, every, 8, since=8)


def test_a_message_is_reused_a_limited_number_of_times() -> None:
    """It would grow, since replaced values keep their memory."""
    hosts, kept, every = fleet(), ReportMessage(), {host.name: 1 for host in HOSTS}
    written: dict[int, registry_pb2.ReportRequest] = {}
    for beat in range(1, 3 * MAX_REUSES):
        hosts.advance(1.0 + beat / 100)
        told = hosts.view(), every, every, beat
        expected = report_request(*told)
        expected.since, expected.figures_since = 1, beat
        request = kept.write(*told)
        assert request == expected
        written[id(request)] = request
    assert len(written) == 3


def test_hosts_that_are_not_reported_are_left_out_with_their_vms() -> None:
    view = fleet().view()
    assert list(report_request(view, {"cna-02": 1}, {"cna-02": 4}, 1).vms.vm_number) == []
    request = register_request(Endpoint("c", "a:1", "", 1), HOSTS, view, {"cna-03": 1}, 6)
    assert [each.spec.name for each in request.hosts] == ["cna-03"]
    assert (list(request.vms.vm_number), list(request.vms.host_row)) == ([2], [0])
    listed = list_hosts_reply(view, {"cna-02": 1, "cna-03": 4})
    assert [(each.name, [vm.name for vm in each.vms]) for each in listed.hosts] == [
        ("cna-02", []),
        ("cna-03", ["c"]),
    ]


def test_changes_are_new_vms_and_new_states() -> None:
    model = fleet()
    before = model.view()
    assert not len(changed_vms(before, model.view()))
    model.stop("cna-01", 5, force=True)
    model.start("cna-02", 9, vm("d"), seed=1)
    after = model.view()
    assert [after.vms.names[row] for row in changed_vms(before, after)] == ["b", "d"]
    model.forget("cna-01", 5)
    model.power_off("cna-03")
    assert not len(changed_vms(after, model.view()))
    assert len(changed_vms(Fleet(HOSTS).view(), after)) == 4


@given(
    interval_s=st.floats(0.01, 1e4),
    origin_s=st.floats(0, 1e6),
    delays=st.lists(st.floats(0, 10), min_size=1, max_size=30),
)
def test_a_schedule_never_drifts_and_never_repeats_an_instant(
    interval_s: float, origin_s: float, delays: list[float]
) -> None:
    rhythm = IntervalSchedule(origin_s, interval_s)
    for delay in delays:
        beat, late_s = rhythm.beat, rhythm.due_s + delay * interval_s
        rhythm.advance(late_s)
        assert rhythm.beat > beat
        assert rhythm.due_s == origin_s + rhythm.beat * interval_s
        # The next instant is the first future one (except for rounding).
        assert rhythm.due_s - late_s <= interval_s * (1 + 1e-6)
        assert rhythm.due_s >= late_s - interval_s * 1e-6


def test_hosts_are_unregistered_with_a_newer_vrm_and_an_older_one_is_refused() -> None:
    membership = Membership()
    membership.accept_generation(3)
    membership.note_registered({"cna-01": 1, "cna-02": 1}, session=7)
    assert membership.unregistered_among({"cna-01": 1, "cna-02": 2}) == {"cna-02": 2}
    with pytest.raises(Refused, match="generation 3 has taken over"):
        membership.accept_generation(2)
    assert membership.registered_among({"cna-01": 1}).incarnations == {"cna-01": 1}
    membership.changed.clear()
    membership.accept_generation(4)
    assert membership.changed.is_set()
    assert membership.registered_among({"cna-01": 1}).incarnations == {}


def test_unchanged_registrations_are_the_same_object() -> None:
    membership, powered = Membership(), {"cna-01": 1, "cna-02": 1}
    membership.note_registered(powered, session=7)
    known = membership.registered_among(powered)
    assert membership.registered_among(powered) is known
    membership.note_unregistered(["cna-02"], known.sessions)
    assert membership.registered_among(powered) == ({"cna-01": 1}, {"cna-01": 7})
    membership.note_registered({"cna-02": 1}, session=8)
    assert membership.registered_among(powered).sessions == {"cna-01": 7, "cna-02": 8}
    assert membership.registered_among({"cna-01": 1}).sessions == {"cna-01": 7}
    membership.accept_generation(1)
    assert membership.registered_among(powered) == ({}, {})


def test_requests_of_an_ended_session_are_refused() -> None:
    membership = Membership()
    membership.note_registered({"cna-01": 1}, session=7)
    membership.accept_session("cna-01", 1, session=7)
    with pytest.raises(Refused, match="host cna-01's session 6, which has ended"):
        membership.accept_session("cna-01", 1, session=6)
    membership.accept_generation(2)  # a restarted VRM continues the numbers of its sessions
    with pytest.raises(Refused, match="the current session is 7"):
        membership.accept_session("cna-01", 1, session=6)


def test_a_request_may_arrive_before_the_answer_to_the_registration() -> None:
    membership = Membership()
    membership.accept_session("cna-01", 1, session=8)
    assert membership.registered_among({"cna-01": 1}).incarnations == {"cna-01": 1}
    membership.note_registered({"cna-01": 1}, session=7)  # that of an earlier attempt
    assert membership.registered_among({"cna-01": 1}).sessions == {"cna-01": 8}


def test_a_host_that_registered_meanwhile_does_not_register_again() -> None:
    membership = Membership()
    membership.note_registered({"cna-01": 1}, session=7)
    told_in = membership.registered_among({"cna-01": 1}).sessions
    membership.note_registered({"cna-01": 1}, session=8)
    membership.note_unregistered(["cna-01"], told_in)
    assert membership.unregistered_among({"cna-01": 1}) == {}
    membership.note_unregistered(["cna-01"], membership.registered_among({"cna-01": 1}).sessions)
    assert membership.unregistered_among({"cna-01": 1}) == {"cna-01": 1}
