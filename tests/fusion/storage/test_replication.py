"""The model of pools: tables for its rules, and properties of random histories."""

import math
from dataclasses import replace
from hashlib import blake2b

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.pool_states import state_from_text, state_to_text
from fusion.storage.copies import ranking
from fusion.storage.pool_changes import VolumeChange, state_after
from fusion.storage.pool_margins import hosts_to_spare
from fusion.storage.pool_spec import DEFAULTS, Departure, PoolKind, PoolSpec, default_monitors
from fusion.storage.replication import Pool
from fusion.storage.silence import Silence
from fusion.units import GIB


def pool_of(hosts, like="ceph", *, used=0.05, volumes=1, racks="", **keys):
    """Return a pool whose hosts and racks are letters; ``used`` is a share of its capacity."""
    settings = DEFAULTS[PoolKind(like)]._asdict() | keys
    spec = PoolSpec(PoolKind(like), tuple(hosts), 1024 * GIB, racks=tuple(racks), **settings)
    spec = replace(spec, monitors=default_monitors(spec.domain_of) if spec.striped else ())
    pool = Pool(spec, int(used * spec.capacity_bytes))
    pool.add({f"v{number}": f"vm-{number}/0" for number in range(volumes)})
    return pool


def after(pool, duration_s):
    pool.advance(pool.now_s + duration_s)
    return pool.condition


@pytest.mark.parametrize(
    ("hosts", "keys", "dead", "soon", "in_the_end"),
    [
        ("abc", {}, "c", "degraded", "degraded"),
        ("abcd", {}, "d", "degraded", "healthy"),
        ("abcd", {}, "cd", "blocked", "degraded"),
        ("abcde", {}, "de", "blocked", "healthy"),
        ("abcde", {}, "ab", "blocked", "blocked"),
        ("abcdef", {}, "def", "blocked", "blocked"),
        ("abcde", {"like": "fusionstorage"}, "de", "degraded", "healthy"),
        ("abc", {"like": "fusionstorage"}, "bc", "blocked", "blocked"),
        ("abcd", {"used": 0.674}, "d", "degraded", "healthy"),
        ("abcd", {"used": 0.676}, "d", "degraded", "degraded"),
        ("abcd", {"used": 0.0}, "d", "degraded", "healthy"),
        ("abcdef", {"racks": "xxyyzz"}, "ab", "degraded", "degraded"),
        ("abcdef", {"racks": "xxyyzz"}, "bd", "blocked", "healthy"),
        ("abcdef", {"racks": "xxyyzz", "used": 0.44}, "b", "degraded", "healthy"),
        ("abcdef", {"racks": "xxyyzz", "used": 0.46}, "b", "degraded", "degraded"),
        ("ab", {"like": "vsan"}, "a", "degraded", "degraded"),
        ("ab", {"like": "vsan"}, "ab", "blocked", "blocked"),
        ("abc", {"like": "vsan"}, "a", "degraded", "degraded"),
        ("abcd", {"like": "vsan", "volumes": 20}, "a", "degraded", "healthy"),
        ("abcdef", {"like": "vsan", "volumes": 50}, "ab", "blocked", "blocked"),
    ],
)
def test_conditions_after_deaths_and_after_the_return(hosts, keys, dead, soon, in_the_end):
    pool = pool_of(hosts, **keys)
    pool.leave(dead)
    assert (after(pool, 60), after(pool, math.inf)) == (soon, in_the_end)
    pool.join(dead)
    assert (pool.condition, pool.missing, pool.ballast_bytes) == ("healthy", (), 0)


def test_only_silence_stalls():
    silent, announced = pool_of("abc"), pool_of("abc")
    silent.leave("c")
    announced.leave("c", Departure.ANNOUNCED)
    assert [after(silent, 24.9), after(silent, 0.2)] == ["stalled", "degraded"]
    assert announced.condition == "degraded"


@pytest.mark.parametrize(("how", "then"), [("silent", "stalled"), ("late", "degraded")])
def test_the_return_of_the_quorum_stalls_unless_hosts_are_only_late(how, then):
    pool = pool_of("abc")
    pool.leave("bc", Departure(how))
    after(pool, 100)
    pool.join("b")
    assert (pool.condition, after(pool, 25)) == (then, "degraded")


def test_a_rebuild_takes_the_data_of_a_host_at_the_rate_of_those_that_are_up():
    pool = pool_of("abcde")
    pool.used_bytes = 100 * GIB
    pool.leave("de")
    assert [after(pool, 804.7), after(pool, 0.2)] == ["blocked", "degraded"]
    assert pool.missing == ("e",)


def test_a_rebuild_stops_at_the_limit_and_goes_on_once_there_is_room():
    pool = pool_of("abcd", used=0.75)
    pool.leave("d")
    after(pool, math.inf)
    assert pool.rebuild == ("d", "no space", pytest.approx(0.6))
    assert pool.used_bytes + pool.ballast_bytes == pytest.approx(0.9 * pool.spec.capacity_bytes)
    pool.used_bytes //= 2
    assert after(pool, math.inf) == "healthy"


@pytest.mark.parametrize(
    ("gap_s", "returned", "destroyed"), [(24, "degraded", "blocked"), (26, "blocked", "lost")]
)
def test_a_host_is_stale_once_the_others_have_served_without_it(gap_s, returned, destroyed):
    pool = pool_of("abcde", copies=2, minimum=1)
    pool.leave("d")
    after(pool, gap_s)
    other = pool.copy()
    other.destroy("e")
    pool.leave("e")
    pool.join("d")
    assert (after(pool, 30), other.condition) == (returned, destroyed)


def test_a_loss_lasts_and_spares_later_volumes():
    pool = pool_of("abc")
    pool.destroy("abc")
    pool.replace_disks("abc")
    pool.add({"new": "new/0"})
    assert (after(pool, math.inf), pool.condition_of("new")) == ("lost", "healthy")
    pool.discard(["v0"])
    assert pool.condition == "healthy"


@pytest.mark.parametrize(("like", "step"), [("ceph", "waiting"), ("vsan", "running")])
def test_destroyed_disks_take_a_rebuild(like, step):
    pool = pool_of("abcd", like, volumes=10)
    pool.destroy("d")
    assert pool.rebuild.step == step
    pool.replace_disks("d")
    assert (after(pool, 30), pool.rebuild.step) == ("degraded", "running")
    assert after(pool, math.inf) == "healthy"


def test_a_vsan_blocks_the_volumes_that_lose_two_holders():
    pool = pool_of("abcdef", "vsan", volumes=200)
    hit = {key for key in pool.volumes if {"a", "b"} <= set(pool.holders_of(key))}
    pool.leave("ab")
    after(pool, math.inf)
    assert {key for key in pool.volumes if pool.condition_of(key) != "healthy"} == hit
    assert 24 <= len(hit) <= 56


def test_a_removed_monitor_is_replaced_and_never_returns():
    pool = pool_of("abcde")
    pool.leave("a", Departure.ANNOUNCED)
    after(pool, math.inf)
    pool.remove("a")
    pool.join("a")
    assert (pool.monitors, pool.members) == (tuple("bcd"), tuple("bcde"))


def test_hosts_fall_silent_a_third_of_an_interval_after_their_renewal_was_due():
    silence = Silence("ab", 3.0, 0.0)
    silence.hear("a", 1.0)
    assert (silence.next_s(), silence.take_next()) == (4.0, {"late": ["b"]})
    silence.excuse(10.0)
    assert (silence.next_s(), silence.take_next()) == (15.0, {"silent": ["a"]})


DESIGNS = st.sampled_from(
    [
        {"hosts": "abc"},
        {"hosts": "abc", "minimum": 3},
        {"hosts": "abcde"},
        {"hosts": "abcde", "used": 0.6, "copies": 2, "minimum": 1},
        {"hosts": "abcdef", "like": "fusionstorage", "racks": "xxyyzw"},
        {"hosts": "ab", "like": "vsan", "volumes": 3},
        {"hosts": "abcde", "like": "vsan", "volumes": 12},
        {"hosts": "abcdef", "like": "vsan", "volumes": 12, "racks": "xxyyzw"},
    ]
)
PAUSES = st.sampled_from([0, 3, 40, 700, 4001])


def histories(*changes):
    return st.lists(st.tuples(st.sampled_from(changes), st.sampled_from("abcdef"), PAUSES))


def outcome(pool):
    return pool.missing, {
        key: (pool.condition_of(key), pool.holders_of(key)) for key in pool.volumes
    }


@given(DESIGNS, histories("leave", "join"))
def test_without_lost_disks_a_repaired_pool_equals_a_new_one(design, history):
    pool = pool_of(**design)
    for change, host, pause_s in history:
        getattr(pool, change)(host)
        assert after(pool, pause_s) != "lost"
    pool.join("abcdef")
    assert outcome(pool) == outcome(pool_of(**design))


@given(DESIGNS, histories("leave", "join", "destroy", "replace_disks"))
def test_short_steps_and_restarts_change_nothing_and_all_heals(design, history):
    pool, restarted = pool_of(**design), pool_of(**design)
    for change, host, pause_s in history:
        getattr(pool, change)(host)
        getattr(restarted, change)(host)
        after(pool, pause_s)
        for _ in range(2):
            after(restarted, pause_s / 2)
            state = state_from_text(state_to_text(restarted.state()))
            restarted = Pool(pool.spec, pool.used_bytes, state)
        assert outcome(restarted) == outcome(pool)
    pool.replace_disks("abcdef")
    pool.join("abcdef")
    after(pool, math.inf)
    assert pool.living_condition == "healthy"


@given(st.text("ab/ü"), st.lists(st.text("abcü"), unique=True))
def test_hosts_are_ranked_by_the_hash_of_volume_and_host(seed, hosts):
    def digest(host):
        return blake2b(f"{seed}/{host}".encode(), digest_size=8).digest()

    assert ranking(seed, tuple(hosts)) == tuple(sorted(hosts, key=digest))


def facts(pool):
    return pool.state(), outcome(pool), pool.condition, pool.rebuild, pool.next_change_s()


@given(DESIGNS, histories("leave", "join", "destroy", "replace_disks"))
def test_volumes_come_and_go_as_if_all_were_judged_and_stored_each_time(design, history):
    pool, judged = pool_of(**design), pool_of(**design)
    for step, (change, host, pause_s) in enumerate(history):
        for each in (pool, judged):
            getattr(each, change)(host)
            after(each, pause_s)
        stored, settled = pool.state(), pool.changes
        keys = list(pool.volumes)
        gone = keys[step % 3 :: 4]
        renamed = [key for key in keys[-1:] if key not in gone]
        seeds = {f"new-{step}": f"new-{step}/0"} | {f"renamed-{step}": key for key in renamed}
        for each in (pool, judged):
            each.discard(gone)
            each.add(seeds)
        judged._settle()
        assert facts(pool) == facts(judged)
        if pool.changes == settled:
            volumes = VolumeChange((*gone, *renamed), pool.state_of(seeds))
            assert state_after(stored, [volumes]) == pool.state()


@pytest.mark.parametrize("absent", ["", "a"])
def test_a_healthy_volume_comes_and_goes_without_a_pass_over_the_others(absent, monkeypatch):
    pool = pool_of("abcdef", "vsan", volumes=20)
    pool.leave(absent)
    monkeypatch.delattr(Pool, "_settle")
    pool.add({"new": "new/0"})
    assert pool.condition_of("new") == "healthy"
    pool.discard(["new"])


@given(DESIGNS, st.data())
def test_no_volume_is_blocked_without_the_hosts_to_spare(design, data):
    pool = pool_of(**design)
    hosts = data.draw(st.permutations(pool.spec.hosts))
    spare = hosts_to_spare(pool.spec, hosts[0])
    pool.leave(hosts[: max(spare, 0) + 1], Departure.ANNOUNCED)
    assert pool.condition.served == (spare >= 0)


@pytest.mark.parametrize("like", ["ceph", "vsan"])
@pytest.mark.parametrize(("away_s", "share"), [(100, 0.1), (500, 0.5), (5000, 1.0)])
def test_a_host_catches_up_on_what_it_missed_and_at_most_on_all_its_data(like, away_s, share):
    pool = pool_of("abc", like, used=0, volumes=9, assumed_bytes=1000 * GIB, write_rate=GIB)
    pool.leave("c", Departure.ANNOUNCED)
    after(pool, away_s / 2)
    pool = pool.copy()
    after(pool, away_s / 2)
    pool.join("c")
    rebuild_s = 1000 * GIB * pool.spec.copies / 3 / (3 * pool.spec.rebuild_rate)
    assert after(pool, share * rebuild_s - 1) == "degraded"
    assert after(pool, 2) == "healthy"


def test_a_blocked_pool_has_no_writes_to_miss():
    pool = pool_of("abc", write_rate=GIB)
    pool.leave("abc")
    after(pool, 1000)
    pool.join("abc")
    assert pool.condition == "healthy"


def test_a_host_that_leaves_again_keeps_the_rest_of_its_backlog():
    pool = pool_of("abc", write_rate=GIB / 100)
    pool.stop("c")
    after(pool, 1000)
    pool.join("c")
    left_s = pool.next_change_s() - pool.now_s
    after(pool, left_s / 2)
    pool.leave("c")
    pool.join("c")
    assert pool.next_change_s() - pool.now_s == pytest.approx(left_s / 2)
