"""Fault tolerance: standbys of VMs on other hosts."""

from __future__ import annotations

from functools import partial
from typing import Literal, overload

from cluster.api import values
from cluster.api.handles.ft_records import FtPair, FtSettings
from cluster.api.handles.hosts import Host
from cluster.api.handles.migrations import Plan
from cluster.api.handles.names import optional_name
from cluster.api.handles.records import Record
from cluster.api.handles.tasks import Task
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.operations import fault_tolerance as operations
from cluster.api.values import Duration

__all__ = ["ProtectionForecast", "ProtectionPlan"]


class ProtectionForecast(Record):
    """Expected FT overhead; the values mean the same as in ``FtPair``."""

    interval_s: float
    pause_s: float
    latency_s: float
    wire_bytes_s: float
    slowdown: float
    #: Time until the VM is protected.
    copy_s: float


class ProtectionPlan(Plan):
    """Checks and forecast from a dry run of ``Vm.protect``."""

    primary: str | None
    #: None if no host can take the standby.
    standby: str | None
    settings: FtSettings
    forecast: ProtectionForecast | None


class ProtectableVm(VmHandle):
    """Part of ``Vm``."""

    @overload
    def protect(
        self,
        to: Host | str | None = ...,
        *,
        interval: Duration = ...,
        timeout: Duration = ...,
        dry_run: Literal[False] = ...,
        wait: bool = ...,
    ) -> Task: ...

    @overload
    def protect(
        self,
        to: Host | str | None = ...,
        *,
        interval: Duration = ...,
        timeout: Duration = ...,
        dry_run: Literal[True],
    ) -> ProtectionPlan: ...

    def protect(
        self,
        to: Host | str | None = None,
        *,
        interval: Duration = "50ms",
        timeout: Duration = "500ms",
        dry_run: bool = False,
        wait: bool = True,
    ) -> Task | ProtectionPlan:
        """Give the VM a standby that takes over if its host dies, by default on the best host.

        The standby gets a checkpoint every ``interval``, and takes over after ``timeout`` without
        contact. A ``dry_run`` returns the checks and the overhead, even if a check fails.
        """
        host = optional_name(self._driver, to, Host, "to")
        settings = operations.pair_settings(interval, timeout)
        if values.switch(dry_run, "dry_run"):
            plan = partial(operations.plan_protection, to=host, settings=settings)
            return ProtectionPlan(self._ask(plan))
        return self._order(partial(operations.protect_vm, to=host, settings=settings), wait)

    def unprotect(self, *, wait: bool = True) -> Task:
        """Turn off fault tolerance; the VM keeps running without a standby."""
        return self._order(operations.unprotect_vm, wait)

    def switch(self, *, wait: bool = True) -> Task:
        """Switch over to the standby, after a final checkpoint."""
        return self._order(operations.switch_vm, wait)

    @property
    def ft_pair(self) -> FtPair | None:
        """Its FT pair; None if it is not protected."""
        return next(map(FtPair, self._ask(operations.list_pairs)), None)


COMMANDS = {
    "vm protect": "Vm.protect",
    "vm unprotect": "Vm.unprotect",
    "ft list": "Datacenter.ft_pairs",
    "ft switch": "Vm.switch",
}
