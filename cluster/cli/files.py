"""``validate`` and ``traces``: checks of input files, and synthetic CPU traces."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from cluster.cli.gate.result import Result
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.interrupts import sigterm_as_interrupt
from cluster.cli.terminal.options import Datasets, Json, Junit, Speed
from cluster.cli.terminal.short_names import show_hosts_of
from cluster.cli.terminal.text import paragraph
from cluster.files.junit import Status, verdict_suite
from cluster.files.output_files import write_new_files
from cluster.system.file_names import check_output_path
from fusion.errors import InvalidInput, Refused
from fusion.units import format_count, format_mhz, format_size

if TYPE_CHECKING:
    from fusion.base.shared_reasons import SharedReason
    from fusion.spec import Datacenter

#: Enough for ten thousand VMs over five weeks.
MAX_SAMPLES = 100_000_000


@sigterm_as_interrupt()
def validate(
    sources: Annotated[
        list[str],
        typer.Argument(
            metavar="FILE...",
            help="Datacenter files and experiments, folders containing them, or names of packaged "
            "ones.",
        ),
    ],
    *,
    speed: Speed = None,
    datasets: Datasets = None,
    junit: Junit = None,
    json: Json = False,
) -> int:
    """Check datacenter files and experiments, and list all errors with line numbers.

    Nothing is launched. Notes point out assumed values, and VMs that a single rack failure would
    take out. With several files, the command prints a summary, and exits 2 if any file has an
    error.
    """
    from cluster.cli.gate.batch import Batch
    from cluster.cli.gate.selection import Selection, is_single
    from cluster.cli.gate.stale_reports import begin_junit
    from cluster.files.datacenter import scenarios
    from cluster.tools.chaos.experiments import experiments
    from cluster.tools.chaos.recognition import is_experiment

    begin_junit(junit)
    packaged = [*scenarios(), *experiments()]
    if is_single(sources, packaged):
        if speed is not None and is_experiment(sources[0]):
            raise InvalidInput(
                "--speed: only applies to datacenter files; pass it to 'fusion chaos run' instead"
            )
        return _validate(sources[0], speed, datasets).deliver(json=json, junit=junit)
    batch = Batch(
        lambda file, _: _validate(file, speed, datasets), ExitCode.INTERRUPTED, json, junit
    )
    summary = batch.run(Selection(sources, packaged, only_experiments=False))
    return batch.deliver(summary, valid=summary.worst.code == ExitCode.DONE)


def _validate(source: str, speed: float | None, datasets: Path | None) -> Result:
    from cluster.files.datacenter import check_heartbeat_speed, check_pair_speed
    from cluster.files.datacenter.assumptions import assumptions
    from cluster.files.datacenter.checks.boot_checks import boot_warnings
    from cluster.files.datacenter.loader import load_checked
    from cluster.studies.storage_notes import full_pools, storage_notes
    from cluster.tools.chaos.recognition import is_experiment
    from fusion.availability.timers import timers_of
    from fusion.networks.card_warnings import port_group_warnings
    from fusion.programs.notes import notes_on_models

    if is_experiment(source):
        if speed is not None:
            output.message("note", "--speed applies only to datacenter files", colour="36")
        return _validate_experiment(source, datasets)
    found, file = load_checked(source, speed=speed, datasets=datasets)
    show_hosts_of(found)
    cpu_mhz = sum(host.vm_cpu_mhz for host in found.hosts)
    memory_bytes = sum(host.vm_memory_bytes for host in found.hosts)
    assumed = () if file is None else assumptions(file.hosts, file.vms)
    notes = [*assumed, *found.notes, *notes_on_models(found), *storage_notes(found)]
    crowded_out, warnings, exposed = _foresee_launch(found)
    notes += exposed
    try:
        check_heartbeat_speed(found.speed, found.heartbeat_interval_s)
        check_pair_speed(found)
    except InvalidInput as error:  # on one machine, such a speed is only not reached
        notes.append(f"launching on several machines will fail: {error}")
    notes += port_group_warnings(found)
    of_design = [] if file is None else file.design_warnings(found)
    serious = {*boot_warnings(found), *port_group_warnings(found), *full_pools(found), *of_design}
    for note in notes:
        if note in serious:
            output.warning(note)
        else:
            output.message("note", note, colour="36")
    document = {
        "valid": True,
        "datacenter": found.name,
        "clusters": len(found.clusters),
        "hosts": len(found.hosts),
        "vms": len(found.vms),
        "cpu_capacity_mhz": cpu_mhz,
        "memory_bytes": memory_bytes,
        "without_room": [{"vms": list(each.vms), "why": each.why} for each in crowded_out],
        "notes": notes,
        "platform": found.platform,
        "timers": timers_of(found),
    }
    content = (
        f"datacenter {found.name} with "
        f"{format_count(len(found.clusters), 'cluster')},"
        f" {format_count(len(found.hosts), 'host')} ({format_mhz(cpu_mhz)} and "
        f"{format_size(memory_bytes)} for VMs) and {format_count(len(found.vms), 'VM')}"
    )
    dropped = None if file is None else file.content.dropped
    if dropped is None:
        return _valid(source, content, document, [*warnings, *notes])
    from cluster.cli.terminal.dropped import dropped_document, dropped_text

    document |= dropped_document(dropped)
    more = dropped_text(dropped, "dropped from the base")
    return _valid(source, content, document, [*warnings, *notes], list(more))


def _foresee_launch(datacenter: Datacenter) -> tuple[Sequence[SharedReason], list[str], list[str]]:
    """Warn of the VMs that will not start; return them, the warnings, and notes on the others."""
    from cluster.files.datacenter import room
    from fusion.base.shared_reasons import grouped, sentences

    try:
        launch = room.foreseen_launch(datacenter)
    except InvalidInput as error:  # a policy that cannot be created is no mistake of the file
        output.warning(str(error))
        return (), [str(error)], []
    crowded_out = grouped(launch.why_none)
    warnings = list(sentences(crowded_out, "will not start"))
    for sentence in warnings:
        output.warning(sentence)
    of_racks = room.why_outvoted(datacenter), room.why_exposed(datacenter, launch)
    return crowded_out, warnings, list(filter(None, (*of_racks, room.why_unprotected(launch))))


def _validate_experiment(source: str, datasets: Path | None) -> Result:
    from cluster.tools.chaos.file import load
    from fusion.availability.timers import timers_of
    from fusion.networks.card_warnings import port_group_warnings

    loaded = load(source, datasets=datasets)
    show_hosts_of(loaded.datacenter)
    found = loaded.experiment
    _, warnings, notes = _foresee_launch(loaded.datacenter)
    of_nics = list(port_group_warnings(loaded.datacenter))
    for warning in of_nics:
        output.warning(warning)
    if loaded.datacenter.programs is not None:
        notes.append("programs, probes and checks were not tested; they require --run-programs")
    for note in notes:
        output.message("note", note, colour="36")
    conditions = len(found.hypotheses) + len(found.expectations)
    counts = {"faults": len(found.faults), "conditions": conditions}
    document = {
        "valid": True,
        "experiment": found.name,
        "datacenter": found.scenario,
        **counts,
        "platform": loaded.datacenter.platform,
        "timers": timers_of(loaded.datacenter),
    }
    content = (
        f"experiment {found.name} on {found.scenario} with "
        f"{format_count(len(found.faults), 'fault')} and {format_count(conditions, 'condition')}"
    )
    return _valid(source, content, document, [*warnings, *of_nics, *notes])


def _valid(
    source: str,
    content: str,
    document: dict[str, Any],
    notes: Sequence[str],
    more: Sequence[str] = (),
) -> Result:
    lines = [f"{source} is valid: {content}", *paragraph(document["timers"], indent=2), *more]
    suite = verdict_suite(source, Status.PASSED, "valid", content, "\n".join([*lines, *notes]))
    return Result(
        code=ExitCode.DONE,
        verdict="valid",
        why=content,
        suites=[suite],
        show=lambda: output.sentence("\n".join(lines)),
        document=lambda: document,
    )


def traces(
    folder: Annotated[
        Path, typer.Argument(metavar="FOLDER", help="Folder to write to; created if missing.")
    ],
    *,
    count: Annotated[
        int,
        typer.Option(min=1, max=100_000, metavar="N", help="Number of traces, one per VM."),
    ],
    samples: Annotated[
        int,
        typer.Option(
            min=1,
            max=1_000_000,
            metavar="N",
            help="Samples per trace; 288 samples make one day.",
        ),
    ] = 288,
    seed: Annotated[
        int, typer.Option(metavar="N", help="Random seed; the same seed gives the same traces.")
    ] = 1,
    json: Json = False,
) -> None:
    """Generate synthetic CPU load traces in the PlanetLab format.

    Each VM gets its own file, with one integer percentage per line.
    """
    from fusion.base.seeds import generator
    from fusion.vms.guest.trace import format_trace, synthetic_traces

    if count * samples > MAX_SAMPLES:
        raise InvalidInput(
            f"--count times --samples: {count * samples:,} is too many; the limit is "
            f"{MAX_SAMPLES:,}"
        )
    check_output_path(folder)
    if folder.exists() and not folder.is_dir():
        raise InvalidInput(f"{folder}: not a folder; specify a new or empty folder")
    if folder.is_dir() and any(folder.iterdir()):
        raise Refused(f"{folder}: not empty; specify a new or empty folder")
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise InvalidInput(
            f"{folder}: cannot be created: {error.strerror}; choose another folder"
        ) from error
    digits = max(4, len(str(count)))
    made = enumerate(synthetic_traces(count, samples, generator(seed, "traces")), start=1)
    write_new_files(
        (folder / f"vm-{number:0{digits}d}", format_trace(trace)) for number, trace in made
    )
    if json:
        output.document({"folder": str(folder), "traces": count, "samples": samples, "seed": seed})
    else:
        print(f"{folder}: {format_count(count, 'trace')}, {format_count(samples, 'sample')} each")
