"""Consolidator: a small neural network that chooses a host for each VM.

The network was trained by `train.py`, and its weights are in `consolidator.npz`.
"""

from pathlib import Path

import numpy as np

from fusion.agents import ConsolidationAgent

#: A host's columns in a question about a VM. Loads and memory exclude that VM. ``vm`` and
#: ``vm_expected`` are the VM's own load as a share of the host, and ``with_vm`` is the sum.
#: ``empty`` is 1 if the host has no other VMs, and ``own`` is 1 if the VM is already on it.
COLUMNS = ("on", "load", "expected", "memory", "vm", "vm_expected", "with_vm", "empty", "own")

#: Bonus for leaving a VM where it is, penalty if it would be alone on the host, and penalty for
#: each 1 % of host load above 90 %.
STAY, ALONE, TOO_FULL = 5.0, -6.0, -0.5


def simple_scores(rows):
    """Score hosts by a simple rule, with NumPy or PyTorch. Training starts from this rule."""
    too_full = (rows[..., 6] - 0.9).clip(min=0) * 100
    return STAY * rows[..., 8] + ALONE * rows[..., 7] + TOO_FULL * too_full


class Questions:
    """Builds a plan by asking questions: which of the ``possible`` hosts should a VM run on?

    ``rows`` has a row of ``COLUMNS`` for each host. The first questions cover the VMs on the
    busiest host, and the rest cover those on the least busy one. If any VMs leave a host, the next
    host in line is covered too.
    """

    def __init__(self):
        self._vms = self._in_turn()

    def next(self, view, mask):
        """Ask about the next VM; return false if there is none."""
        self._view, self._mask = view, mask
        self._vm = next(self._vms, None)
        if self._vm is None:
            return False
        self._compare_hosts()
        return True

    def answer(self, host):
        """Return the action that moves the VM to ``host``, or ``None`` if it is already there."""
        if host == self._view["vm_host"][self._vm]:
            return None
        self._leaves = True
        if self._view["hosts"][host, 0]:
            return self._vm, host
        self._is_woken = True
        return self._wait + 1, host  # switch_on; the VM can move once the host is up

    def last(self):
        """Return the action after the last question: power off an empty host, or wait."""
        idle = self._is_on() & (self._held() == 0)
        switch_off = self._wait + 2
        if self._mask[switch_off] and idle.any():
            return switch_off, int(idle.argmax())
        self._vms = self._in_turn()
        return self._wait, 0

    def _in_turn(self):
        """Yield the VMs that may move, highest load first."""
        asked = set()
        for sign in (-1, 1):
            self._leaves = True
            while self._leaves:
                left = [row for row in np.flatnonzero(self._held()) if row not in asked]
                if not left:
                    return
                host = min(left, key=lambda row: sign * self._view["hosts"][row, 2])
                asked.add(host)
                there = np.flatnonzero((self._view["vm_host"] == host) & self._mask[: self._wait])
                any_left = False
                for vm in there[np.argsort(-self._view["vms"][there, 4], kind="stable")].tolist():
                    self._leaves = self._is_woken = False
                    yield vm
                    any_left |= self._leaves
                    if self._is_woken:
                        break
                self._leaves = any_left

    @property
    def _wait(self):
        """The wait action, which is numbered after the VMs."""
        return len(self._view["vms"])

    def _is_on(self):
        """Return the hosts that can take VMs."""
        return self._mask[self._wait + 3 :] & (self._view["hosts"][:, 0] > 0)

    def _held(self):
        """Return the number of VMs on each host."""
        where = self._view["vm_host"]
        return np.bincount(where[where >= 0], minlength=len(self._view["hosts"]))

    def _compare_hosts(self):
        """Build each host's row, and find the hosts that can take the VM or can be woken."""
        hosts, vm = self._view["hosts"], self._view["vms"][self._vm]
        own, can_take = self._view["vm_host"][self._vm], self._is_on()
        size = np.maximum(hosts[:, 5], 1e-3)
        rows = self.rows = np.zeros((len(hosts), len(COLUMNS)), dtype=np.float32)
        rows[:, 0] = can_take
        rows[:, 1:4] = hosts[:, 2:5]
        rows[:, 4], rows[:, 5] = vm[4] / size, vm[3] / size
        rows[own, 1:4] -= rows[own, 4], rows[own, 5], vm[5]
        rows[:, 6] = rows[:, 1] + rows[:, 4]
        rows[:, 7] = self._held() == (np.arange(len(hosts)) == own)
        rows[own, 8] = 1

        self.possible = can_take & (rows[:, 3] + vm[5] <= 1)
        asleep = self._mask[self._wait + 3 :] & (hosts[:, 0] == 0)
        if asleep.any():
            self.possible[asleep.argmax()] = True
        self.possible[own] = True


class Agent(ConsolidationAgent):
    """Moves each VM to the host with the highest score."""

    def __init__(self):
        with np.load(Path(__file__).with_name("consolidator.npz")) as file:
            self._layers = [(file[f"weight_{layer}"], file[f"bias_{layer}"]) for layer in range(3)]
        self._questions = Questions()

    def changes(self, state):
        """Start a new plan, even if the last one was interrupted."""
        self._questions = Questions()
        return super().changes(state)

    def choose(self, observation, mask):
        """Return the next action of a plan."""
        while self._questions.next(observation, mask):
            scores = np.where(self._questions.possible, self.scores(self._questions.rows), -np.inf)
            action = self._questions.answer(int(scores.argmax()))
            if action is not None:
                return action
        return self._questions.last()

    def scores(self, rows):
        """Return each host's score."""
        values = rows
        for layer, (weight, bias) in enumerate(self._layers):
            values = (np.tanh(values) if layer else values) @ weight + bias
        return values[:, 0] + simple_scores(rows)
