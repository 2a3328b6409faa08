"""Facts that hosts publish about their guests, and the one state that follows from them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import NamedTuple


class GuestState(StrEnum):
    """State of a guest, as its programs experience it."""

    OFF = "off"  # also after a crash
    BOOTING = "booting"
    EXECUTING = "executing"
    STOPPING = "stopping"  # it executes, and shuts down
    PAUSED = "paused"

    @property
    def executes(self) -> bool:
        return self in (GuestState.EXECUTING, GuestState.STOPPING)

    @property
    def has_processes(self) -> bool:
        return self not in (GuestState.OFF, GuestState.BOOTING)


@dataclass(frozen=True, slots=True)
class GuestFact:
    """One copy of a VM, as its host has it.

    ``boot`` is unique within the process of the host. A guest that has ``arrived`` came with its
    memory, and has not booted since. The memory of one that is ``kept`` can outlive this copy: it
    is being handed over, is hibernating, or has a standby.
    """

    vm: str
    number: int
    host: str
    epoch: int
    boot: int
    state: GuestState
    cause: str = ""  # of a pause or of its end, as a clause
    arrived: bool = False
    kept: bool = False
    address: str = ""  # of its first port, if that has one


class ListedVm(NamedTuple):
    """A VM as the VRM has it. That matters only for VMs that no host has."""

    number: int
    name: str
    is_stopped: bool
    epoch: int
    address: str


@dataclass(frozen=True, slots=True)
class GuestStatus:
    """State of a guest in the whole datacenter.

    ``life`` rises whenever its processes have to begin anew. ``host`` is empty while no host has
    it.
    """

    state: GuestState = GuestState.OFF
    life: int = 0
    host: str = ""
    epoch: int = 0
    cause: str = ""


class MergedFacts:
    """Status of one guest from the facts of all its copies; the highest epoch wins.

    A ``source`` is one process of hosts, and no two processes ever share one.
    """

    def __init__(self) -> None:
        self._fact: GuestFact | None = None
        self._source = ""
        self._life = 0
        self._hangs = False
        self._lost = ""  # reason why the copy of ``_fact`` is gone

    @property
    def source(self) -> str:
        """The source that has the guest; empty if none has."""
        return "" if self._lost else self._source

    @property
    def status(self) -> GuestStatus:
        fact = self._fact
        if fact is None:
            return GuestStatus()
        status = GuestStatus(fact.state, self._life, fact.host, fact.epoch, fact.cause)
        if self._lost and fact.kept and fact.state.has_processes:
            return replace(status, state=GuestState.PAUSED, host="", cause=fact.cause or self._lost)
        if self._lost:
            cause = fact.cause if fact.state is GuestState.OFF else self._lost
            return replace(status, state=GuestState.OFF, host="", cause=cause)
        if self._hangs and fact.state.executes:
            return replace(status, state=GuestState.PAUSED, cause="its host is hung")
        return status

    def add(self, source: str, fact: GuestFact) -> None:
        """Take the newest fact of a copy."""
        last = self._fact
        if last is not None and fact.epoch < last.epoch:
            return
        is_same = last is not None and (source, fact.boot) == (self._source, last.boot)
        goes_on = self.status.state.has_processes and (is_same or fact.arrived)
        if fact.state.has_processes and not goes_on:
            self._life += 1
        self._fact, self._source, self._hangs, self._lost = fact, source, False, ""

    def lose(self, source: str, why: str, host: str = "") -> None:
        """Note that ``source`` has no copy any more; with ``host``, none on that host."""
        fact = self._fact
        if fact is not None and source == self._source and host in ("", fact.host):
            self._lost = self._lost or why

    def hang(self, source: str) -> None:
        """Note that ``source`` is stopped. That lasts until its next fact."""
        self._hangs |= source == self._source

    def abandon(self, epoch: int, why: str) -> None:
        """Note that memory up to ``epoch`` is void, if no host has the guest."""
        fact = self._fact
        if fact is not None and self._lost and fact.kept and fact.epoch <= epoch:
            self._fact = replace(fact, state=GuestState.OFF, cause=why, kept=False)
