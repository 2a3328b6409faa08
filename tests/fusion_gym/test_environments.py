"""Environments as Gymnasium and its libraries use them."""

from __future__ import annotations

import gc
import weakref
from functools import partial

import gymnasium
import numpy as np
import pytest
from gymnasium.utils.env_checker import check_env
from gymnasium.vector import AsyncVectorEnv, SyncVectorEnv
from gymnasium.wrappers import FlattenObservation, RecordEpisodeStatistics, TimeLimit

import fusion_gym  # noqa: F401 - registers the environments
from cluster.studies.estates import load_estate
from fusion.errors import FusionError
from tests.fusion_gym.varied import faults, varied

KINDS = ("Placement", "Consolidation", "PowerManagement")
HOUR_S = 3600.0

#: For tests with datacenters whose energy is unknown.
without_power = pytest.mark.filterwarnings("ignore:.*have no power curve:UserWarning")


def made(kind, file="nights", **settings):
    """Return an environment without wrappers."""
    return gymnasium.make(f"fusion/{kind}-v1", file=file, **settings).unwrapped


def masked(environment, draw):
    """Return a random action among those that the masks allow."""
    mask = environment.action_masks()
    if isinstance(environment.action_space, gymnasium.spaces.Discrete):
        return draw.choice(np.flatnonzero(mask))
    what = draw.choice(np.flatnonzero(mask[: environment.switch_off + 1]))
    if draw.random() < 0.2:
        what = environment.wait
    hosts = np.flatnonzero(environment.hosts_for(what))
    return np.array([what, draw.choice(hosts) if hosts.size else 0])


@pytest.mark.parametrize("file", ["nights", "thousand"])
@pytest.mark.parametrize("kind", KINDS)
@without_power
def test_gymnasium_has_no_complaint(kind, file):
    check_env(made(kind, file, until_s=HOUR_S))  # its warnings are errors


@pytest.mark.seeds(0)
@pytest.mark.parametrize("kind", KINDS)
@without_power
def test_what_masks_allow_is_possible_and_breaks_nothing(kind, seed, tmp_path):
    environment, draw = (
        made(kind, varied(tmp_path), until_s=2 * HOUR_S),
        np.random.default_rng(seed),
    )
    environment.reset(seed=seed)
    is_over = False
    while not is_over:
        action = masked(environment, draw)
        if kind == "Consolidation" and not environment.hosts_for(action[0])[action[1]]:
            continue  # no host is possible for this VM
        *_, is_over, information = environment.step(action)
        assert information["possible"] or kind == "PowerManagement"
        assert faults(environment.state) == []
    assert (environment.state.vm_host >= 0).all()


@pytest.mark.parametrize("kind", KINDS)
def test_impossible_actions_do_nothing(kind):
    environment = made(kind)
    seen, _ = environment.reset(seed=0)
    size = np.shape(environment.action_space.sample())
    wrong = [np.full(size, number) for number in (-1, 10**9, 0.5, np.nan, np.inf)]
    for action in [*wrong, None, "no", np.zeros((3, 3)), []]:
        then, reward, _, is_over, information = environment.step(action)
        assert not information["possible"]
        assert not is_over
        if kind == "PowerManagement":  # time passes after each choice
            assert environment.state.on.all()
        else:
            assert reward == 0
            assert np.array_equal(then["hosts"], seen["hosts"])


def test_random_agents_reach_the_end():
    for kind in KINDS:
        environment = made(kind, until_s=HOUR_S)
        environment.action_space.seed(1)
        environment.reset(seed=1)
        while not environment.step(environment.action_space.sample())[3]:
            pass
        assert environment.step(environment.action_space.sample())[3]  # without effect
        assert environment.state.now_s == HOUR_S


def test_episodes_differ_by_their_seeds():
    environment = made("Consolidation", "hosting", until_s=HOUR_S)

    def loads(**seed):
        _, information = environment.reset(**seed)
        return tuple(environment.estate.load.demand_mhz(8 * HOUR_S)), information["repeat"]

    of_file = environment.estate.load.demand_mhz(8 * HOUR_S)
    assert loads(seed=0) == (tuple(of_file), 0)
    assert loads(seed=7) == loads(seed=7)
    first, then = loads(), loads()
    assert len({loads(seed=7)[0], first[0], then[0]}) == 3
    assert loads(seed=then[1]) == then


def test_two_environments_do_not_disturb_each_other():
    alone, first, second = (made("Consolidation", until_s=HOUR_S) for _ in range(3))
    for environment in (alone, first, second):
        environment.reset(seed=3)
    action = alone.wait, 0
    for _ in range(12):
        expected = alone.step(action)
        assert first.step(action)[1] == expected[1]
        second.step((0, 1))
        second.step(action)
    first.reset(seed=3)
    assert first.state.now_s == 300


@pytest.mark.parametrize("kind", KINDS)
def test_wrappers(kind):
    environment = made(kind, until_s=HOUR_S)
    wrapped = RecordEpisodeStatistics(TimeLimit(FlattenObservation(environment), 3))
    seen, _ = wrapped.reset(seed=0)
    assert seen in wrapped.observation_space
    for _ in range(3):
        *_, is_over, is_limited, information = wrapped.step(wrapped.action_space.sample())
    assert is_over or is_limited
    assert information["episode"]["l"] == 3


def test_a_host_is_emptied_and_switched_off():
    environment = made("PowerManagement", until_s=HOUR_S)
    environment.reset(seed=0)
    leaving = np.flatnonzero(environment.state.vm_host == 3)
    assert environment.step(3)[-1]["possible"]
    assert (environment.state.vm_host[leaving] != 3).all()
    assert environment.state.on.tolist() == [True] * 3 + [False] + [True] * 4
    assert environment.step(3)[-1]["possible"]
    assert environment.state.on.all()


@pytest.mark.parametrize("context", ["fork", "spawn"])
def test_processes_give_what_one_process_gives(context):
    nights = load_estate("nights")
    each = partial(gymnasium.make, "fusion_gym:fusion/Consolidation-v1", file=nights)
    wait = np.tile([nights.vms, 0], (2, 1))
    several, one = AsyncVectorEnv([each] * 2, context=context), SyncVectorEnv([each] * 2)
    try:
        for environments in (several, one):
            environments.reset(seed=1)
        for _ in range(3):
            (there, rewards, *_), (here, expected, *_) = several.step(wait), one.step(wait)
            assert rewards.tolist() == expected.tolist()
            assert all(np.array_equal(there[name], here[name]) for name in here)
    finally:
        several.close()


@pytest.mark.parametrize("kind", ["Consolidation", "PowerManagement"])
def test_intervals_that_are_rounded(kind):
    """The quotient of 0.03 and 0.01 is below 3."""
    environment = made(kind, interval_s=0.01, until_s=np.int64(1))
    environment.reset(seed=0)
    wait = environment.action_space.nvec - [3, 1] if kind == "Consolidation" else 8
    instants = [environment.state.now_s]
    while not environment.step(wait)[3]:
        instants.append(environment.state.now_s)
    assert instants == pytest.approx(np.arange(1, 100) / 100)


def test_a_closed_environment_keeps_no_study():
    environment = made("Consolidation")
    environment.reset(seed=1)
    study = weakref.ref(environment.state)
    environment.close()
    gc.collect()
    assert study() is None
    with pytest.raises(FusionError, match="closed; create a new one"):
        environment.reset()


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"file": "nightss"}, "nightss"),
        ({"until_s": 0}, "until_s: 0 is not valid; must be a number of seconds above 0"),
        ({"interval_s": "5m"}, "interval_s: '5m' is not valid"),
        ({"policy": "vmr"}, "unknown policy 'vmr'; use vrm, static"),
        ({"reward": 1}, "reward: 1 is not a reward function"),
        ({"among": (0.7, 0.2)}, r"among: \(0.7, 0.2\) is not a valid range of VMs"),
    ],
)
def test_wrong_settings_are_refused(settings, problem):
    with pytest.raises(FusionError, match=problem):
        made("Consolidation", **{"file": "nights", **settings}).reset()


@pytest.mark.parametrize("kind", KINDS)
def test_the_end_is_a_time_limit_since_version_1(kind):
    with pytest.warns(DeprecationWarning, match="out of date"):
        released = gymnasium.make(f"fusion/{kind}-v0", file="nights", until_s=600, render_mode=None)
    for environment, end in ((released, (True, False)), (made(kind, until_s=600), (False, True))):
        environment.reset(seed=0)
        environment.action_space.seed(1)
        while not any(found := environment.step(environment.action_space.sample())[2:4]):
            pass
        assert found == end


def plain(folder, vm=""):
    file = folder / "plain.yaml"
    file.write_text(
        "hosts: [{name: h, cores: 8, mhz: 2600, memory: 64GiB}]\n"
        f"vms: [{{name: vm, vcpus: 1, mhz: 2000, memory: 2GiB, {vm}}}]\n"
    )
    return file


@pytest.mark.parametrize("kind", KINDS)
def test_hosts_without_power_are_named_unless_the_reward_is_another(kind, tmp_path):
    with pytest.warns(UserWarning, match="1 of 1 hosts in plain have no power curve"):
        made(kind, plain(tmp_path))
    made(kind, plain(tmp_path), reward=lambda passed: -passed.waiting_s)


def test_an_episode_without_a_vm_to_place_is_refused(tmp_path):
    environment = made("Placement", plain(tmp_path, vm="initial_host: h"), reward=lambda _: 0.0)
    with pytest.raises(FusionError, match="has no VMs to place"):
        environment.reset(seed=0)
