"""Notices of events on hosts, kept until the VRM has acknowledged them."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection
from typing import Protocol

from cluster.roles.agent.host.host_clocks import HostClocks
from cluster.rpc.v1 import registry_pb2
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger

log = Logger(__name__)

#: The oldest notices are dropped beyond this number, so that a long absence of the VRM does not
#: fill the memory.
KEPT = 4096


class NoticeQueue:
    """Notices in order, numbered so that the VRM can acknowledge them.

    ``counts`` has the number of notices of each kind.
    """

    def __init__(self, counts: Counter[str], kept: int = KEPT) -> None:
        self._counts = counts
        self._notices: deque[tuple[int, registry_pb2.Notice]] = deque(maxlen=kept)
        #: Number of the last notice.
        self.last = 0
        #: Called with each new notice.
        self.on_notice = Event[[registry_pb2.Notice]]()

    def add(
        self,
        kind: str,
        message: str,
        *,
        host: str,
        vm: int = 0,
        severe: bool = False,
        host_time_s: float | None = None,
    ) -> None:
        """Queue ``message`` for the VRM, about a VM by its number or about the whole host."""
        self.last += 1
        self._counts[kind] += 1
        notice = registry_pb2.Notice(
            host=host,
            vm_number=vm,
            kind=kind,
            message=message,
            severe=severe,
            host_time_s=host_time_s,
        )
        self._notices.append((self.last, notice))
        self.on_notice(notice)

    def pending(self, hosts: Collection[str]) -> tuple[int, list[registry_pb2.Notice]]:
        """Return the notices about ``hosts``, and the number to pass to ``acknowledge``."""
        if not self._notices:
            return self.last, []
        return self.last, [notice for _, notice in self._notices if notice.host in hosts]

    def acknowledge(self, last: int, hosts: Collection[str]) -> None:
        """Drop the notices about ``hosts`` up to number ``last``: the VRM has them."""
        if self._notices:
            kept = [(n, one) for n, one in self._notices if n > last or one.host not in hosts]
            self._notices = deque(kept, maxlen=self._notices.maxlen)


class HostedVm(Protocol):
    """A copy of a VM on a host; as a string it is the VM's name in sentences."""

    @property
    def host(self) -> str: ...

    @property
    def vm(self) -> int: ...


class DatedNotices:
    """Notices of automatic actions of hosts, each with the time on its host's clock."""

    def __init__(self, notices: NoticeQueue, clocks: HostClocks) -> None:
        self._notices = notices
        self._clocks = clocks

    def add_about_vm(self, kind: str, copy: HostedVm, predicate: str, *, severe: bool) -> None:
        """Queue a sentence about a VM: its name and its host, followed by ``predicate``."""
        subject = f"{copy} on host {copy.host}"
        self._add(kind, f"{subject} {predicate}", copy.host, copy.vm, severe=severe)

    def add_about_host(self, kind: str, host: str, predicate: str, *, severe: bool) -> None:
        """Queue a sentence about ``host``: its name, followed by ``predicate``."""
        self._add(kind, f"host {host} {predicate}", host, 0, severe=severe)

    def _add(self, kind: str, message: str, host: str, vm: int, *, severe: bool) -> None:
        """Queue ``message`` with its time for the VRM, and log the same."""
        now_s = self._clocks.now(host)
        self._notices.add(kind, message, host=host, vm=vm, severe=severe, host_time_s=now_s)
        log.warning(f"{message} (at {now_s:.3f} s on the host's clock)", kind=kind)
