"""Train `consolidator.py` with Stable-Baselines3. Use this as a starting point for your agents.

pip install ".[train]"    # in a clone, with its .venv active
python examples/agents/train.py --out examples/agents/consolidator.npz
"""

import argparse
from pathlib import Path

import gymnasium
import numpy as np
import torch
from consolidator import COLUMNS, Questions, simple_scores
from gymnasium.spaces import Box, Discrete
from sb3_contrib import MaskablePPO
from sb3_contrib.common.maskable.policies import MaskableActorCriticPolicy
from stable_baselines3.common.vec_env import DummyVecEnv, VecMonitor, VecNormalize
from torch import nn

from cluster.studies.estates import load_estate

FILE = Path(__file__).with_name("training.yaml")

#: Number of environments that are stepped together.
TOGETHER = 16

#: Number of questions over which the learning rate decays to zero.
LEARNS_FOR = 100_000


class Asking(gymnasium.Env):
    """Environment in which each step is one of the agent's questions; actions are host rows."""

    def __init__(self, file):
        # The VRM plans every ten minutes.
        made = gymnasium.make("fusion_gym:fusion/Consolidation-v1", file=file, interval_s=600)
        self._days, hosts, self._is_new = made.unwrapped, made.unwrapped.estate.hosts, True
        self.observation_space = Box(-8, 8, (hosts, len(COLUMNS)), np.float32)
        self.action_space = Discrete(hosts)

    def reset(self, *, seed=None, options=None):
        super().reset(seed=seed)
        self._view, information = self._days.reset(seed=seed)
        if self._is_new:  # start at a random time of day, so that the environments differ
            for _ in range(self.np_random.integers(144)):
                self._view, *_ = self._days.step((self._days.wait, 0))
        self._is_new, self._questions = False, Questions()
        self._go_on()
        return self._questions.rows, information

    def step(self, host):
        action = self._questions.answer(host)
        if action is not None:
            self._view, *_ = self._days.step(action)
        reward, is_over, information = self._go_on()
        return self._questions.rows, reward, is_over, False, information

    def action_masks(self):
        return self._questions.possible

    def _go_on(self):
        """Let time pass until there is a question; return the outcome."""
        reward, is_over, information = 0.0, False, {}
        while not is_over and not self._questions.next(self._view, self._days.action_masks()):
            action = self._questions.last()
            self._view, more, _, is_over, information = self._days.step(action)
            reward += more
        return reward, is_over, information


class Network(nn.Module):
    """Scores each host with the same few weights, and estimates the overall state's value."""

    def __init__(self, hosts, width=32):
        super().__init__()
        self.latent_dim_pi, self.latent_dim_vf = hosts, width
        self.scores = nn.Sequential(
            nn.Linear(len(COLUMNS), width),
            nn.Tanh(),
            nn.Linear(width, width),
            nn.Tanh(),
            nn.Linear(width, 1),
        )
        self.seen = nn.Sequential(nn.Linear(len(COLUMNS), width), nn.Tanh())
        self.valued = nn.Sequential(nn.Linear(width, width), nn.Tanh())

    def forward(self, rows):
        return self.forward_actor(rows), self.forward_critic(rows)

    def forward_actor(self, rows):
        rows = rows.view(len(rows), -1, len(COLUMNS))
        return self.scores(rows).squeeze(-1) + simple_scores(rows)

    def forward_critic(self, rows):
        return self.valued(self.seen(rows.view(len(rows), -1, len(COLUMNS))).mean(dim=1))


class Policy(MaskableActorCriticPolicy):
    """Chooses hosts by their scores."""

    def _build_mlp_extractor(self):
        self.mlp_extractor = Network(self.action_space.n)

    def _build(self, lr_schedule):
        super()._build(lr_schedule)
        self.action_net = nn.Identity()
        with torch.no_grad():
            self.mlp_extractor.scores[-1].weight *= 0.1  # start with nearly equal scores

    def weights(self):
        """Return the scoring layers, in the format that `consolidator.py` reads."""
        layers = [each for each in self.mlp_extractor.scores if isinstance(each, nn.Linear)]
        weights = {f"weight_{row}": each.weight.T for row, each in enumerate(layers)}
        biases = {f"bias_{row}": each.bias for row, each in enumerate(layers)}
        return {name: each.detach().numpy() for name, each in (weights | biases).items()}


def train(steps, seed, n_steps=128):
    """Return a policy trained for ``steps`` questions."""
    torch.set_num_threads(1)  # the network is too small to benefit from more
    estate = load_estate(FILE)
    days = VecMonitor(DummyVecEnv([lambda: Asking(estate)] * TOGETHER))
    model = MaskablePPO(
        Policy,
        VecNormalize(days, norm_obs=False, gamma=0.97),
        n_steps=n_steps,
        batch_size=512,
        n_epochs=6,
        gamma=0.97,
        learning_rate=lambda left: 2e-3 * (1 - (1 - left) * steps / LEARNS_FOR),
        ent_coef=0.003,
        seed=seed,
        device="cpu",
        verbose=1,
    )
    return model.learn(steps).policy


def main():
    reader = argparse.ArgumentParser(description=__doc__)
    reader.add_argument("--steps", type=int, default=61_440)
    reader.add_argument("--seed", type=int, default=1)
    reader.add_argument("--out", type=Path, default=Path("consolidator.npz"))
    given = reader.parse_args()
    np.savez(given.out, **train(given.steps, given.seed).weights())


if __name__ == "__main__":
    main()
