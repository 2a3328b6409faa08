"""Wrapper of custom policies: every error of theirs becomes a reason for not placing the VM, or
leaves the choice to the built-in policy.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field, fields, replace
from typing import Any

import numpy as np

from fusion.base.reasons import caused_by
from fusion.errors import InvalidInput
from fusion.policy.placement import (
    Decision,
    HostsSnapshot,
    PlacementPolicy,
    PlacementRequest,
    possible,
    why_none,
)
from fusion.policy.rules import sentence
from fusion.policy.snapshot import broken_rule

#: Exceptions by which a policy fails; ``sys.exit`` must not end the process that asks it.
FAILURES = (Exception, SystemExit)

#: Places of objects in memory, which differ in each run.
_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")


def _ignore(_: str) -> None:
    """Report nothing."""


@dataclass(slots=True)
class Supervised:
    """Calls ``policy`` and validates its answer.

    After an exception, an invalid answer, or the choice of a host that is unknown or cannot take
    the VM, the VM is not placed, with a reason that names the policy. The policy gets a read-only
    snapshot. ``explained`` turns an exception into text.

    Where there is a ``built_in`` policy, it decides then. ``report`` gets the same sentence, and an
    empty one after each good decision.

    Where ``stops`` is set, exceptions and answers that name no host are raised as ``InvalidInput``:
    results of a broken policy would be of no use.
    """

    title: str
    policy: PlacementPolicy
    explained: Callable[[BaseException], str]
    stops: bool = False
    built_in: PlacementPolicy | None = None
    report: Callable[[str], None] = _ignore
    _seen: HostsSnapshot | None = field(default=None, init=False)
    _shown: HostsSnapshot | None = field(default=None, init=False)

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        if hosts is not self._seen or self._shown is None:
            self._seen, self._shown = hosts, read_only(hosts)
        try:
            answer: object = self.policy.place(request, self._shown)
        except FAILURES as error:
            return self._broken(f"failed: {self.explained(error)}", request, hosts)
        if not isinstance(answer, Decision):
            what = f"returned {in_one_line(answer, repr, 60)}; expected a Decision"
            return self._broken(what, request, hosts)
        if answer.host is None:
            self.report("")
            why = why_none(request, hosts)
            return Decision(None, caused_by(in_one_line(answer.why) or why, why))
        if not isinstance(answer.host, str) or answer.host not in hosts.names:
            what = f"chose host {in_one_line(answer.host, repr, 60)}, which does not exist"
            return self._broken(what, request, hosts)
        row = hosts.names.index(answer.host)
        if not possible(request, hosts)[row]:
            rule = broken_rule(request, hosts, row)
            why = (
                f"isn't allowed to run VM {request.vm} ({sentence(rule)})"
                if rule is not None
                else ""
            )
            why = why or f"cannot take VM {request.vm} now"
            return self._rejected(f"chose host {answer.host}, which {why}", request, hosts)
        self.report("")
        return Decision(hosts.names[row])

    def _broken(self, what: str, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        if self.stops and self.built_in is None:
            raise InvalidInput(f"policy {self.title} {what}")
        return self._rejected(what, request, hosts)

    def _rejected(self, what: str, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        self.report(f"policy {self.title} {what}")
        if self.built_in is not None:
            return self.built_in.place(request, hosts)
        return Decision(None, f"policy {self.title} {what}")


def in_one_line(value: object, form: Callable[[object], str] = str, most: int = 300) -> str:
    """Return the text of what a policy has returned or raised, fit for messages between parties.

    It is the same in each run. Where ``form`` fails, it is the name of the type.
    """
    try:
        text = form(value)
    except FAILURES:
        text = type(value).__name__
    shown = "".join(each if each.isprintable() else " " for each in _ADDRESS.sub("", text))
    return " ".join(shown.split())[:most]


def read_only(hosts: HostsSnapshot) -> HostsSnapshot:
    """Return ``hosts`` with read-only views of its arrays, which show later changes."""
    columns: dict[str, Any] = {}
    for column in fields(hosts):
        value = getattr(hosts, column.name)
        if isinstance(value, np.ndarray):
            columns[column.name] = value.view()
            columns[column.name].flags.writeable = False
    return replace(hosts, tenancy=hosts.tenancy and hosts.tenancy.read_only(), **columns)
