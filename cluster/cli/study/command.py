"""``study``: days of a datacenter on arrays, which compare policies and answer planners."""

from __future__ import annotations

import gc
from contextlib import suppress

from cluster.cli.study import options
from cluster.cli.study.arguments import StudyArguments
from cluster.cli.terminal.garbage import lasting_imports
from cluster.cli.terminal.notation import DateOrder, DecimalMark
from cluster.cli.terminal.options import Datasets, Jobs, Json, RayAddress
from fusion.errors import InvalidInput
from fusion.studies.decisions.catalogue import POLICIES

#: New objects after which Python looks for garbage; usually, these are 700.
_OBJECTS_AT_ONCE = 200_000


def study(
    source: options.Source,
    *,
    duration: options.Duration = None,
    policy: options.Policies = None,
    vary: options.Vary = None,
    rules: options.Rules = None,
    power_management: options.PowerManagement = None,
    repeats: options.Repeats = None,
    pue: options.Pue = None,
    tariff: options.Tariffs = None,
    decimal_mark: DecimalMark = None,
    date_order: DateOrder = None,
    lose: options.Losses = None,
    must_fit: options.MustFit = False,
    question: options.Questions = None,
    limit: options.Limits = None,
    tolerated_hosts: options.ToleratedHosts = None,
    grow: options.Grow = None,
    buy: options.Buy = None,
    into: options.Into = None,
    cluster_map: options.ClusterMap = None,
    waves: options.Waves = None,
    report: options.Report = None,
    jobs: Jobs = None,
    ray_address: RayAddress = None,
    faults: options.Faults = None,
    datasets: Datasets = None,
    json: Json = False,
) -> int:
    """Plan capacity, and compare placement policies and energy use.

    A study only computes loads and placement, so one day with a thousand hosts takes about a
    second. To simulate failures and their effects, use 'fusion sim'.
    """
    if faults is not None:
        raise InvalidInput(
            "--faults: a study doesn't simulate faults; use 'fusion sim' to see their effects, or "
            "--lose to see which VMs fit after a failure"
        )
    if not tariff and (decimal_mark, date_order) != (None, None):
        raise InvalidInput("--decimal-mark, --date-order: these options require --tariff FILE")
    if into is not None and len(into) > 1:
        designs = " ".join(f"--compare {file}" for file in into)
        raise InvalidInput(
            "--into: can only be specified once; to compare designs, add the base and replaces "
            f"keys to each file and run: fusion chaos survey {source} --quick {designs}"
        )
    if must_fit and not lose and not into:
        raise InvalidInput("--must-fit: requires --lose or --into; for example, --lose host:any")
    return carry_out(
        StudyArguments(
            source=source,
            duration=duration,
            policy=tuple(map(_policy_name, policy or ())),
            vary=tuple(vary or ()),
            rules=None if rules is None else rules.strip().lower(),
            power_management=power_management,
            repeats=repeats,
            pue=pue,
            tariff=tuple(tariff or ()),
            decimal_mark=decimal_mark,
            date_order=date_order,
            lose=tuple(lose or ()),
            must_fit=must_fit,
            question=tuple(each.strip().lower() for each in question or ()),
            limit=tuple(limit or ()),
            tolerated_hosts=tolerated_hosts,
            grow=grow,
            buy=buy,
            into=into[0] if into else None,
            map=tuple(cluster_map or ()),
            waves=waves,
            report=report,
            jobs=jobs,
            ray_address=ray_address,
            datasets=datasets,
            json=json,
        )
    )


def carry_out(arguments: StudyArguments) -> int:
    """Carry out the command, and return its exit code.

    If it is interrupted before it has a result, it leaves no folder for one.
    """
    # Few of the many objects of an estate become garbage before the end.
    gc.set_threshold(_OBJECTS_AT_ONCE)
    report = arguments.report
    is_new = report is not None and not report.exists()
    try:
        return _answer(arguments)
    except KeyboardInterrupt:
        if report is not None and is_new:
            with suppress(OSError):  # it has files, or was not created yet
                report.rmdir()
        raise


def _answer(arguments: StudyArguments) -> int:
    if arguments.into is not None or arguments.map or arguments.waves is not None:
        from cluster.cli.study import into

        return into.answer(arguments)
    if arguments.lose or arguments.question or arguments.has_conditions:
        from cluster.cli.study import planning

        return planning.answer(arguments)
    with lasting_imports():
        from cluster.cli.study import comparing

    return comparing.compare(arguments)


def _policy_name(written: str) -> str:
    """Return the name of a built-in policy in small letters; that of a file keeps its case."""
    return written.lower() if written.lower() in POLICIES else written
