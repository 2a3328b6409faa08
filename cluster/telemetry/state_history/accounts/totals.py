"""Sums of the rows of the table ``accounts``, for metrics."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.telemetry.metrics.outages import (
    AccountLabels,
    Downtime,
    LastingOutage,
    LatestOutage,
    OutageFigures,
)
from cluster.telemetry.state_history.source import Row, end_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind
from fusion.spec import Datacenter

#: Downtimes by account and cause.
_Downtimes = dict[tuple[AccountLabels, str], Downtime]


class AccountTotals:
    """Keeps only the sums of outages that have settled, so that it does not grow with time."""

    def __init__(self, datacenter: Datacenter) -> None:
        #: Cluster of each VM, by its name.
        self.cluster_of = {vm.spec.name: vm.spec.cluster for vm in datacenter.vms}
        self._settled: _Downtimes = {}
        self._latest_settled: dict[AccountLabels, LatestOutage] = {}

    def add_settled(self, rows: Iterable[Row]) -> None:
        """Count outages whose rows no longer change."""
        for row in rows:
            self._add(row, self._settled)
            self._keep_if_latest(row, self._latest_settled)

    def figures_with(self, unsettled: Iterable[Row]) -> OutageFigures:
        """Return the figures of all outages, given those that have not settled."""
        downtimes = dict(self._settled)
        latest = dict(self._latest_settled)
        lasting = []
        for row in unsettled:
            self._add(row, downtimes)
            self._keep_if_latest(row, latest)
            if row["ended"] is None:
                lasting.append(self._lasting(row))
        return OutageFigures(list(downtimes.values()), lasting, list(latest.values()))

    def _add(self, row: Row, downtimes: _Downtimes) -> None:
        account = self._labels(row)
        for phase in row["phases"]:
            key = account, phase["cause"]
            before = downtimes.get(key) or Downtime(*key, lost_s=0.0)
            if phase["ended"] is None:
                downtimes[key] = before._replace(until_s=phase["began"], share=phase["weight"])
            else:
                lost_s = phase["weight"] * (phase["ended"] - phase["began"])
                downtimes[key] = before._replace(lost_s=before.lost_s + lost_s)

    def _keep_if_latest(self, row: Row, latest: dict[AccountLabels, LatestOutage]) -> None:
        account = self._labels(row)
        if account in latest and latest[account].began_s > row["began"]:
            return
        explained = (phase for phase in row["phases"] if phase["cause"] != WaitCause.NO_ANSWER)
        first = next(explained, row["phases"][0])
        latest[account] = LatestOutage(
            account, first["cause"], first["text"], row["began"], end_of(row["ended"])
        )

    def _lasting(self, row: Row) -> LastingOutage:
        estimate = row["outlooks"][-1]
        # The words of a recovery estimate begin with a wait that no timer ends, if there is one.
        wait = min(estimate["waits"], key=lambda each: each["due"] is not None)
        return LastingOutage(
            account=self._labels(row),
            cause=wait["cause"],
            wait=estimate["now"][0],
            began_s=row["began"],
            returns_s=end_of(estimate["returns"]),
        )

    def _labels(self, row: Row) -> AccountLabels:
        is_vm = row["kind"] == AccountKind.VM
        cluster = self.cluster_of.get(row["name"], "") if is_vm else ""
        return AccountLabels(row["kind"], row["name"], cluster)
