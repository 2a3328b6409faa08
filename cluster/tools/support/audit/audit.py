"""Procedure of an audit, which reads files and the table of processes, and connects to nothing."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.live.run.run_state import home
from cluster.system.features import Feature
from cluster.tools.support.audit.accounts import check_accounts
from cluster.tools.support.audit.certificates import check_certificates
from cluster.tools.support.audit.findings import Report
from cluster.tools.support.audit.modes import check_home, check_leftovers, check_modes
from cluster.tools.support.audit.ports import check_ports
from cluster.tools.support.runs import Run


def audit(runs: Iterable[Run]) -> Report:
    """Check the datacenters with these last ``runs``; of those that have ended, only the files."""
    report = Report()
    check_home(home(), report)
    for run in runs:
        if Feature.FILE_MODES.is_available:
            check_modes(run, report)
        check_leftovers(run, report)
        if run.damage:
            report.unchecked.append(f"ports and certificates of {run.datacenter}: {run.damage}")
        if run.state is not None and run.recorded:
            check_ports(run.state, report)
            check_certificates(run.state, report)
        if run.recorded or run.damage:
            check_accounts(run, report)
    return report
