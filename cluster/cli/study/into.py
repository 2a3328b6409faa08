"""Answer whether an estate fits on another platform, as text or JSON."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from math import isfinite
from pathlib import Path
from typing import Any

from cluster.cli.study.arguments import StudyArguments
from cluster.cli.study.basis import basis_text
from cluster.cli.study.conditions import (
    conditions_document,
    parse_growth,
    parse_limits,
)
from cluster.cli.study.datastores import datastores_text
from cluster.cli.study.growth import full_when_document, full_when_text
from cluster.cli.study.must_fit import misfits_after_move, verdict_document, verdict_text
from cluster.cli.terminal import columns, output
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.dropped import dropped_document, dropped_text
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.output_folders import claim_folder
from cluster.cli.terminal.result_files import deliver_verdict
from cluster.cli.terminal.short_names import show_hosts_of, shown_hosts
from cluster.cli.terminal.text import paragraph, table_width
from cluster.files.datacenter.carried import Dropped
from cluster.files.output_files import write_output
from cluster.files.reports import names
from cluster.files.reports.page import without_shared_domain
from cluster.studies.basis import basis_of
from cluster.studies.estates import load_site
from cluster.studies.overview_phrases import after_loss
from cluster.studies.relocation import relocation_of
from cluster.studies.relocation_basis import basis_after_move
from cluster.studies.relocation_phrases import (
    WaveRow,
    details,
    headline,
    sentences,
    wave_rows,
)
from cluster.studies.resource_names import format_filling
from cluster.studies.wave_table import parse_waves
from fusion.base.shared_reasons import sentences as reasons
from fusion.errors import InvalidInput
from fusion.programs.notes import notes_on_models
from fusion.studies.relocation.result import Destination, Filled, Relocation
from fusion.units import format_size

#: Options of other questions.
_OTHERS = (
    "policy",
    "vary",
    "rules",
    "power_management",
    "repeats",
    "lose",
    "question",
    "buy",
    "ray_address",
    "pue",
    "tariff",
)


def answer(arguments: StudyArguments) -> int:
    """Answer whether everything fits there, and return the exit code."""
    if arguments.into is None:
        raise InvalidInput(
            "--map, --waves: these options require --into with the target platform's file"
        )
    for name in _OTHERS:
        if getattr(arguments, name) not in (None, ()):
            raise InvalidInput(
                f"--{name.replace('_', '-')}: can't be used with --into, which answers a separate "
                "question"
            )
    limits, tolerated = parse_limits(arguments.limit), arguments.tolerated_hosts
    if tolerated not in (None, 0, 1):
        raise InvalidInput(
            f"--tolerated-hosts: must be 0 or 1 with --into, not {tolerated}; the result also "
            "lists any larger failures that can be tolerated"
        )
    monthly = 0.0 if arguments.grow is None else parse_growth(arguments.grow)
    waves = 1 if arguments.waves is None else parse_waves(arguments.waves)
    claim_folder(arguments.report, "--report", names.RELOCATION)
    until_s = arguments.until_s
    present, here, old_file = load_site(arguments.source, arguments.datasets)
    platform, there, new_file = load_site(arguments.into, arguments.datasets)
    show_hosts_of(present, platform)
    for note in notes_on_models(present) or notes_on_models(platform):
        output.note(f"note: {note}")
    of_inputs = basis_of(here, there, until_s=until_s)
    found, notes, dropped, after = relocation_of(
        present,
        platform,
        arguments.map,
        waves,
        of_inputs.until_s,
        limits=limits,
        monthly=monthly,
        files=(old_file, new_file),
    )
    basis = basis_after_move(of_inputs, present, platform, found)
    misfits = list(misfits_after_move(found, tolerated)) if arguments.must_fit else []
    verdict = verdict_document(misfits) if arguments.must_fit else {}

    def show() -> None:
        for note in notes:
            output.note(f"note: {note}")
        if arguments.json:
            output.document(
                document(found)
                | basis.document()
                | conditions_document(limits, tolerated)
                | dropped_document(dropped)
                | verdict
            )
            return
        for line in (*_text(found, tolerated), *_dropped(dropped), *basis_text(basis)):
            output.sentence(line)
        if arguments.must_fit:
            print(*verdict_text(misfits, with_losses=bool(tolerated)), sep="\n")

    def write(folder: Path) -> None:
        from cluster.simulated.runs import provenance
        from cluster.studies.report.relocation import relocation_page, write_relocation

        versions = provenance.library_versions()
        page = relocation_page(
            found, tolerated, limits, arguments.command(), versions, basis=basis, dropped=dropped
        )
        write_output(folder / "report.html", without_shared_domain(page, shown_hosts()))
        write_relocation(found, after, folder)
        if not arguments.json:
            print(f"\nreport: {folder / 'report.html'}")

    return deliver_verdict(
        ExitCode.FAILED if misfits else ExitCode.DONE, show, (arguments.report, write)
    )


def _text(found: Relocation, tolerated: int | None) -> Iterator[str]:
    yield from paragraph(headline(found, tolerated), indent=2)
    for sentence in details(found, tolerated):
        yield from paragraph(sentence, "  ")
    for sentence in reasons(found.left_out, "cannot run there"):
        yield from paragraph(sentence, "  ")
    yield ""
    yield from _clusters(found.destinations)
    yield from datastores_text(found.datastores)
    if len(found.steps) > 1:
        yield ""
        yield from _waves(wave_rows(found))
    about = list(sentences(found))
    if about:
        yield ""
    for sentence in about:
        yield from paragraph(sentence, indent=2)
    if found.full_when is not None:
        yield ""
        yield from full_when_text(found.full_when, tolerated)


def _dropped(dropped: Sequence[Dropped]) -> list[str]:
    return ["", *dropped_text(dropped, "dropped in the move")] if dropped else []


def _clusters(found: Sequence[Destination]) -> Iterator[str]:
    after = [each.filled for each in found]
    table = [
        Column("CLUSTER", [each.cluster for each in after], shortest=SHORTEST_NAME),
        Column("FROM", [", ".join(each.sources) for each in found], dispensable=3, shortest=20),
        Column("HOSTS", [f"{each.hosts:,}" for each in found], right=True, dispensable=1),
        Column("VMS", [f"{each.vms:,}" for each in after], right=True, dispensable=2),
        *_loads(after),
    ]
    return columns.lines(table, table_width())


def _loads(after: Sequence[Filled]) -> Iterator[Column]:
    yield Column("CPU", [format_filling(each.cpu_load) for each in after], right=True)
    yield Column("MEMORY", [format_filling(each.memory_load) for each in after], right=True)
    yield Column("IF 1 DIES", [after_loss(each) for each in after], right=True)


def _waves(rows: Sequence[WaveRow]) -> Iterator[str]:
    after = [each.after for each in rows]
    sizes = [format_size(each.memory_bytes) for each in rows]
    free = [f"{each.free_hosts:,}" for each in rows]
    table = [
        Column("WAVE", [each.wave for each in rows], shortest=SHORTEST_NAME),
        Column("VMS", [f"{each.vms:,}" for each in rows], right=True),
        Column("VM MEMORY", sizes, right=True, dispensable=1),
        Column("FROM", [each.sources for each in rows], dispensable=3, shortest=SHORTEST_NAME),
        Column("TO", [each.cluster for each in after], shortest=SHORTEST_NAME),
        *_loads(after),
    ]
    if any(each.free_hosts for each in rows):  # first hosts of VMs are known
        table.append(Column("OLD HOSTS FREED", free, right=True, dispensable=2))
    return columns.lines(table, table_width())


def document(found: Relocation) -> dict[str, Any]:
    """Return the JSON document of the answer."""
    made: dict[str, Any] = {
        "into": found.datacenter.name,
        "fits": found.fits,
        "any_host_may_fail": found.survives,
        "clusters": [
            {
                **_filled(each.filled),
                "from": list(each.sources),
                "hosts": each.hosts,
                "arriving": each.arriving,
                "left_out": each.left_out,
                "too_large": each.too_large,
                "limit": each.limit,
                "like": each.like,
                "more_hosts": each.more_hosts,
                "more_hosts_if_any_may_fail": each.more_with_a_spare,
                "tolerated_hosts": each.tolerated_hosts,
                "any_rack_may_fail": each.any_rack_may_fail,
                "fatal_racks": [
                    {"rack": rack, "obstacle": asdict(why)}
                    for rack, why in each.fatal_racks.items()
                ],
            }
            for each in found.destinations
        ],
        "waves": [
            {
                "wave": step.wave.name,
                "vms": [vm.spec.name for vm in step.wave.vms],
                "memory_bytes": step.wave.memory_bytes,
                "clusters": [_filled(each) for each in step.clusters],
                "free_hosts": step.free_hosts,
            }
            for step in found.steps
        ],
        "left_out": [{"vms": list(each.vms), "why": each.why} for each in found.left_out],
        "without_room": [{"vms": list(each.vms), "why": each.why} for each in found.without_room],
        "remarks": asdict(found.remarks),
        "datastores": [asdict(each) for each in found.datastores],
        "vms": [asdict(each) for each in found.vms],
    }
    if found.full_when is not None:
        made["full_when"] = full_when_document(found.full_when)
    return made


def _filled(found: Filled) -> Mapping[str, Any]:
    share = found.loss.share
    loss = {**asdict(found.loss), "share": share if isfinite(share) else None}
    return {**asdict(found), "loss": loss}
