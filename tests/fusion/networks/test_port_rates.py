"""Rates of ports, from reports of their totals."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.networks.port_rates import PortRates, Report
from fusion.networks.port_totals import COLUMNS, keys_of

INTERVAL_S = 5.0
VMS = range(1, 4)
#: All VMs are on the only host.
HOST_ROW = np.zeros(8, np.int64)


def report(now_s: float, *sent_bytes: float, steady: Sequence[bool] = ()) -> Report:
    """Return a report about the first port of VM 1, 2 and so on."""
    totals = np.zeros((COLUMNS, len(sent_bytes)))
    totals[0] = sent_bytes
    vm = np.arange(1, len(sent_bytes) + 1)
    return Report(now_s, keys_of(vm, np.zeros_like(vm)), totals, steady)


def sent(rates: PortRates, now_s: float, heard_s: float = 0.0) -> list[float]:
    return rates.use(now_s, np.array([heard_s, -np.inf]), HOST_ROW).rates[0].tolist()  # type: ignore[no-any-return]


def test_rates_are_measured_between_reports_and_end_without_them() -> None:
    rates = PortRates(INTERVAL_S)
    rates.add([report(10.0, 1000.0)], VMS)
    assert sent(rates, 10.0) == [0.0]  # since when is not known
    rates.add([report(15.0, 1500.0, 100.0), report(16.0, 1500.0)], VMS)
    assert sent(rates, 16.0) == [500.0 / 6.0, 0.0]
    assert sent(rates, 40.0) == [0.0, 0.0]
    assert [vnic for vnic, _ in rates.of_vm(1)] == [0]
    assert rates.of_vm(3) == []


def test_a_steady_port_keeps_its_rate_while_its_host_reports() -> None:
    rates = PortRates(INTERVAL_S)
    rates.add([report(10.0, 0.0)], VMS)
    rates.add([report(15.0, 500.0, steady=[True])], VMS)
    assert sent(rates, 60.0, heard_s=58.0) == [100.0]
    assert sent(rates, 60.0, heard_s=15.0) == [0.0]


def test_late_reports_change_nothing() -> None:
    rates = PortRates(INTERVAL_S)
    rates.add([report(10.0, 900.0), report(11.0, 700.0)], VMS)
    ((_, totals),) = rates.of_vm(1)
    assert totals[0] == 900.0
