"""Durable record of the waits of VMs."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import replace

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1 import waits_pb2 as pb
from cluster.rpc.waits import wait_from_message, wait_to_message
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait

#: Beginning of a declared wait that counts from the first time that it is declared.
FIRST_SEEN = math.inf

#: Changes after which an ended wait is deleted.
KEPT_CHANGES = 50_000

#: Estimates that differ by less are the same, and cause no write.
_SAME_S = 1.0

_CHANGES = "wait_changes"

#: A VM, a cause and a subject.
_Key = tuple[str, WaitCause, str]


class WaitLog:
    """Compares the waits that are declared now with the open ones, and stores the differences.

    A wait ends as soon as nothing declares it, so no procedure can forget to end one.
    """

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        #: Open waits with their numbers.
        self._open: dict[_Key, tuple[int, Wait]] = {}
        for number, blob in store.read("SELECT number, wait FROM waits WHERE is_open"):
            wait = wait_from_message(pb.Wait.FromString(blob))
            self._open[_key(wait)] = number, wait

    @property
    def changes(self) -> int:
        return self._store.counter(_CHANGES)

    def open(self) -> list[tuple[int, Wait]]:
        return list(self._open.values())

    def find(self, vm: str, cause: WaitCause, subject: str) -> Wait | None:
        """Return such a wait, if it is open."""
        found = self._open.get((vm, cause, subject))
        return found[1] if found else None

    def changed_after(self, changes: int) -> list[pb.Wait]:
        rows = self._store.read("SELECT wait FROM waits WHERE changed > ?", (changes,))
        return [pb.Wait.FromString(blob) for (blob,) in rows]

    def add(self, wait: Wait) -> None:
        """Record a wait that became known only after its end."""
        with self._store.transaction():
            self._write(wait)

    def update(self, declared: Iterable[Wait], now_s: float, known_until_s: float) -> None:
        """Make ``declared`` the open waits. End the others at ``known_until_s``, or when due."""
        waits = {_key(wait): wait for wait in declared}
        if not waits and not self._open:
            return
        with self._store.transaction():
            for key, (number, old) in list(self._open.items()):
                new = waits.get(key)
                ran_out_unseen = known_until_s < old.due_s < now_s
                if new is None or _is_another_timer(old, new, ran_out_unseen=ran_out_unseen):
                    timer_s = min(old.due_s, now_s) if old.has_timer else -math.inf
                    self._write(old.ended(max(known_until_s, timer_s)), number)
                    del self._open[key]
            for key, wait in waits.items():
                self._keep_open(key, wait, now_s)

    def _keep_open(self, key: _Key, wait: Wait, now_s: float) -> None:
        number, old = self._open.get(key, (0, None))
        latest_from_s = now_s if old is None else min(now_s, old.from_s)
        if wait.from_s > latest_from_s:
            wait = replace(wait, from_s=latest_from_s)
        if old is None or (wait != old and _differ(old, wait)):
            self._open[key] = self._write(wait, number), wait

    def _write(self, wait: Wait, number: int = 0) -> int:
        """Store ``wait``, and return its number: that of the change which has added it."""
        change = self._store.raise_counter(_CHANGES)
        number = number or change
        blob = wait_to_message(number, wait).SerializeToString()
        self._store.write(
            "REPLACE INTO waits VALUES (?, ?, ?, ?)", (number, change, wait.is_open, blob)
        )
        if change > KEPT_CHANGES:
            oldest = change - KEPT_CHANGES
            self._store.write("DELETE FROM waits WHERE changed = ? AND NOT is_open", (oldest,))
        return number


def _key(wait: Wait) -> _Key:
    return wait.vm, wait.cause, wait.subject


def _is_another_timer(old: Wait, new: Wait, *, ran_out_unseen: bool) -> bool:
    """Return whether the timer has started again, or another key of the file sets its length.

    A wait with no known start continues ``old``, unless the old timer expired while the VRM was
    down (``ran_out_unseen``).
    """
    is_new_beginning = new.from_s < FIRST_SEEN or ran_out_unseen
    begins_later = is_new_beginning and old.from_s + _SAME_S < new.from_s
    return begins_later or old.key != new.key


def _differ(old: Wait, new: Wait) -> bool:
    if (old.key, _words(old)) != (new.key, _words(new)):
        return True
    times_s = [(old.from_s, new.from_s), (old.due_s, new.due_s)]
    for before, now in zip(old.then, new.then, strict=True):
        times_s += (before.lasts_s, now.lasts_s), (before.until_s, now.until_s)
    return not all(math.isclose(*pair, abs_tol=_SAME_S / 2) for pair in times_s)


def _words(wait: Wait) -> list[tuple[WaitCause, str, str]]:
    return [(it.cause, it.subject, it.detail) for it in (wait.as_step(), *wait.then)]
