"""Refusal of experiments whose programs may not or cannot run."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.programs import permission
from cluster.programs.network.features import check_links
from cluster.tools.chaos.actions.planned_faults import all_planned_faults
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.added_hosts import with_added_hosts
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.faults.kinds import ENDS
from fusion.chaos.faults.parameters import LinkImpairment
from fusion.errors import WOULD_RUN, Refused


def check_programs(loaded: Loaded) -> None:
    """Raise ``Refused`` unless the programs and checks of ``loaded``, if any, may and can run."""
    if loaded.datacenter.programs is None:
        return
    if not loaded.run_programs:
        lines = "".join(f"\n  {line}" for line in command_lines(loaded))
        raise Refused(
            f"experiment {loaded.experiment.name} has programs, which would run with your "
            f"permissions; add {permission.OPTION} if you trust its files.{WOULD_RUN}{lines}"
        )
    permission.check_programs(loaded.datacenter, allowed=True)
    _check_links(loaded)
    path = dict(loaded.datacenter.programs.environment).get("PATH")
    for check in loaded.checks:
        if not permission.is_installed(check.run, check.folder, path):
            raise Refused(
                f"check {check.name} needs the program {permission.quoted(check.run[:1])}, which "
                "is missing or not executable; install it, or specify its path"
            )


def _check_links(loaded: Loaded) -> None:
    """Raise ``Refused`` if this kernel cannot apply a fault to the packets of programs."""
    datacenter = with_added_hosts(loaded.datacenter, loaded.experiment)
    parties = Parties.of(datacenter)
    for fault in all_planned_faults(loaded.experiment, loaded.datacenter):
        if isinstance(fault.parameters, LinkImpairment):
            targets = candidates(fault.targets, ENDS, parties)
            peers = candidates(fault.peers, ENDS, parties) if fault.peers else parties.all_of(ENDS)
            check_links(datacenter, f"fault {fault.name}", targets, peers, fault.parameters)


def command_lines(loaded: Loaded) -> Iterator[str]:
    """Yield the commands that ``loaded`` would run, safe for terminals."""
    if loaded.datacenter.programs is not None:
        yield from permission.command_lines(loaded.datacenter.programs)
    yield from (f"check {it.name}: {permission.quoted(it.run)}" for it in loaded.checks)


def check_no_programs(loaded: Loaded, what: str) -> None:
    """Raise ``Refused`` if ``loaded`` has programs; ``what`` would run it under many seeds."""
    if loaded.datacenter.programs is not None:
        raise Refused(
            f"{what}: {loaded.experiment.name} has real programs, which run in real time and need "
            "the machine to themselves; run one seed at a time with 'fusion chaos run "
            f"{loaded.source} {permission.OPTION} --seed N'"
        )
