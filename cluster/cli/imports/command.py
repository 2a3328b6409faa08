"""``import``: datacenter files from the exports of other programs."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from cluster.cli.imports.next_command import command_on, next_sentence, survey_command
from cluster.cli.terminal import output
from cluster.cli.terminal.notation import DateOrder, DecimalMark
from cluster.cli.terminal.options import Json, PlatformName
from cluster.cli.terminal.short_names import show_hosts, verbatim
from cluster.files.output_files import STANDARD_OUTPUT, title_of, whole_file
from cluster.files.text_encoding import WrongEncoding, codec_name
from cluster.system.shell import quote
from fusion.base.host_names import HostNames
from fusion.errors import InvalidInput
from fusion.settings.platforms import NO_PLATFORM
from fusion.units import format_count, format_size

if TYPE_CHECKING:
    from cluster.files.importers.importing import Imported
    from cluster.files.importers.inventory import ImportedInventory

#: Sentences that are printed on what a partial import shares with the rest.
_MOST_SHARED = 8


def import_estate(
    source: Annotated[
        Path,
        typer.Argument(
            metavar="EXPORT",
            help="RVTools or Live Optics workbook, folder of RVTools CSV files, Proxmox VE JSON, "
            "or traces.",
        ),
    ],
    file: Annotated[
        Path,
        typer.Argument(metavar="FILE", help="Datacenter file to write; - for standard output."),
    ],
    *,
    cluster: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="Import only this cluster, by its name in the export or in the file; can be "
            "repeated.",
        ),
    ] = None,
    table: Annotated[
        list[Path] | None,
        typer.Option(
            metavar="FILE",
            help="Table that assigns hosts to racks (columns host and rack) or datastores of any "
            "type to arrays (columns datastore and array); can be repeated.",
        ),
    ] = None,
    replication: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Proxmox VE ZFS replication jobs, from: pvesh get /cluster/replication.",
        ),
    ] = None,
    loads: Annotated[
        list[Path] | None,
        typer.Option(
            metavar="FILE",
            help="Measured VM loads, exported from Get-Stat, vROps or Prometheus; can be repeated.",
        ),
    ] = None,
    load_unit: Annotated[
        str | None,
        typer.Option(
            metavar="UNIT",
            help="Load unit, if the file doesn't specify one: mhz, ghz, percent, share or cores.",
        ),
    ] = None,
    encoding: Annotated[
        str | None,
        typer.Option(
            metavar="NAME",
            help="Encoding of text files without a byte-order mark, such as cp1252 or gbk; "
            "default: UTF-8.",
        ),
    ] = None,
    platform: PlatformName = None,
    decimal_mark: DecimalMark = None,
    date_order: DateOrder = None,
    force: Annotated[bool, typer.Option("--force", help="Overwrite FILE if it exists.")] = False,
    json: Json = False,
) -> None:
    """Import a vSphere or Proxmox inventory, or load traces.

    VMs start on the hosts they were running on. Values missing from the export are assumed, and
    marked as such in the file. The file records the source platform, so that platform's timers
    apply. At the end, the command lists any weak spots it found and suggests what to run next.
    """
    if json and str(file) == STANDARD_OUTPUT:
        raise InvalidInput(
            "--json: can't be used when the datacenter file goes to standard output; specify a "
            "file instead"
        )
    if file.exists() and not source.exists() and not source.suffix:
        raise InvalidInput(
            f"{source} is not a file; the format of {file} is detected automatically, so just run "
            f"'fusion import {file} estate.yaml'"
        )
    if loads and str(file) == STANDARD_OUTPUT:
        raise InvalidInput(
            "--loads: traces are written next to the datacenter file, so you must specify a file"
        )
    if encoding is not None:
        codec_name(encoding)  # a misspelt name must not pass for an unknown format
    from cluster.files.importers.importing import has_own_loads, import_export

    uses_own_loads = not loads and str(file) != STANDARD_OUTPUT and has_own_loads(source)
    if uses_own_loads:
        loads = [source]
    of_loads = {
        "--load-unit": load_unit,
        "--decimal-mark": decimal_mark,
        "--date-order": date_order,
    }
    for option, value in of_loads.items():
        if value is not None and not loads:
            raise InvalidInput(f"{option}: requires --loads FILE")
    from cluster.files.importers.loads.files import LoadFiles
    from cluster.files.importers.rvtools.sheets import is_export
    from cluster.files.importers.trace_draft import draft, is_trace_set
    from cluster.files.tables import Notation

    with _remedies(source, file, encoding):
        has_traces = source.exists() and not is_export(source) and is_trace_set(source, encoding)
    if has_traces:
        if cluster:
            raise InvalidInput("--cluster: traces don't contain clusters; remove this option")
        if table or replication:
            option = "--table" if table else "--replication"
            raise InvalidInput(
                f"{option}: traces don't contain hosts; remove this option and edit the file "
                "instead"
            )
        if loads:
            raise _without_hosts(source, file)
        with _remedies(source, file, encoding, are_traces=True):
            made = draft(source, file, platform or NO_PLATFORM, encoding)
        _write(file, made.text, force=force)
        facts = {"platform": platform or NO_PLATFORM, "timers": made.timers}
        document = {"notes": list(made.summary), "assumptions": list(made.assumptions), **facts}
        # Traces have no real hosts, so there is no weak spot to find, and no failure to try.
        document |= {"decisive_assumptions": [], "findings": []}
        sentences = (*made.summary, made.timers, *_assumed((), len(made.assumptions)))
        _report(file, json, document, sentences, command_on(file, "study"))
        return
    measured = None
    if loads:
        notation = Notation.named(encoding, decimal_mark, date_order)
        folder = file.with_name(f"{file.stem}-loads")
        measured = LoadFiles(loads, folder, load_unit, notation, are_optional=uses_own_loads)
    with _remedies(source, file, encoding):
        imported = import_export(
            source,
            table or (),
            encoding,
            measured,
            platform,
            clusters=cluster or (),
            replication=replication,
        )
    traces = measured.traces(imported.inventory) if measured else ()
    _write(file, imported.text, traces, force=force)
    _report_inventory(file, json, imported, given=["--cluster"] if cluster else [])


def _report_inventory(file: Path, json: bool, imported: Imported, *, given: Sequence[str]) -> None:
    """Print what was imported, then what was found in it, and the command that comes next.

    The options that were ``given`` are not suggested again.
    """
    from cluster.cli.imports.findings import findings_of
    from cluster.files.importers.totals import warnings
    from cluster.tools.survey.trial_count import cost_sentence

    inventory = imported.inventory
    hosts = [host.name for host in inventory.hosts]
    others = [it.name for it in inventory.clusters] + [it.name for it in inventory.datastores]
    show_hosts(HostNames(hosts, others))
    for sentence in warnings(inventory):
        output.warning(sentence)
    found = findings_of(imported.text, file.parent)
    document = _document(imported) | {"findings": list(found.weak_spots)}
    sentences = (*_sentences(imported), *(f"found: {each}" for each in found.sentences))
    command, cost = command_on(file, "validate"), ""
    if found.can_be_surveyed and found.datacenter is not None:
        command = survey_command(file)
        cost = cost_sentence(found.datacenter, is_quick=True, given=given)
    _report(file, json, document, sentences, command, cost=cost)


@contextmanager
def _remedies(
    source: Path, file: Path, encoding: str | None, *, are_traces: bool = False
) -> Iterator[None]:
    """Name the option for a wrong encoding, and the right command if ``source`` only has loads."""
    try:
        yield
    except WrongEncoding as error:
        raise InvalidInput(f"{error}, or name its encoding with --encoding") from None
    except InvalidInput as error:
        from cluster.files.importers.loads.files import are_loads_alone

        if source.exists() and are_loads_alone(source, encoding):
            hint = _without_hosts(source, file)
            # A folder of traces with one error looks the same as a folder of loads.
            is_folder_of_traces = are_traces and source.is_dir()
            raise InvalidInput(f"{error}. Or {hint}") if is_folder_of_traces else hint from None
        raise


def _without_hosts(source: Path, file: Path) -> InvalidInput:
    return InvalidInput(
        f"{source} contains loads but no hosts; import it together with the inventory: fusion "
        f"import RVTools_export_all.xlsx {quote(str(file))} --loads {quote(str(source))}"
    )


def _write(file: Path, text: str, traces: Iterable[tuple[Path, str]] = (), *, force: bool) -> None:
    """Write a datacenter file after the ``traces`` to which it refers."""
    with whole_file(file, force=force) as stream:
        from cluster.files.importers.loads.files import write_traces

        write_traces(traces, force=force)
        stream.write(text.encode())


def _report(
    file: Path,
    json: bool,
    document: dict[str, Any],
    sentences: Iterable[str],
    command: str,
    *,
    cost: str = "",
) -> None:
    """Print the result and the next ``command`` with its ``cost``.

    Where standard output has the file itself, they go to standard error.
    """
    if json:
        output.document({"file": str(file), **document, "next": command})
        return
    say = output.note if str(file) == STANDARD_OUTPUT else print
    first, *others = sentences
    say(f"{title_of(file)}: {first}")
    for sentence in others:
        say(sentence)
    # A command that is wrapped, or has shortened names, could not be copied.
    stream = sys.stderr if str(file) == STANDARD_OUTPUT else sys.stdout
    with verbatim():
        print(next_sentence(file, command, cost), file=stream)


def _document(imported: Imported) -> dict[str, Any]:
    from cluster.files.importers.platforms import timers
    from cluster.files.importers.totals import left_out, totals, warnings
    from cluster.files.importers.unknowns import unknown_names

    inventory = imported.inventory
    return {
        **totals(inventory),
        "exported": {key: imported.exported[key] for key in ("vcpus", "memory_bytes")},
        "skipped": [
            {"reason": each.reason, "source": each.source, "rows": each.rows}
            for each in inventory.skipped.values()
        ],
        "platform": inventory.platform,
        "timers": timers(inventory),
        "left_out": list(left_out(inventory)),
        "assumptions": list(inventory.assumptions),
        "decisive_assumptions": inventory.decisive_assumptions,
        "differences": inventory.differences,
        "pinned": [vm.name for vm in inventory.vms if vm.stays_on_host],
        "belongs_to_host": [vm.name for vm in inventory.vms if vm.belongs_to_host],
        "pools": [each.name for each in inventory.pools],
        "not_modelled": {
            it.name: it.not_modelled for it in inventory.datastores if it.not_modelled
        },
        "unknown": unknown_names(inventory),
        "shared": inventory.shared,
        "omitted": inventory.omitted,
        "warnings": list(warnings(inventory)),
        "renamed": imported.renamed,
        **({} if imported.joined is None else {"loads": imported.joined.document()}),
    }


def _sentences(imported: Imported) -> Iterator[str]:
    from cluster.files.importers.host_vms import host_vms
    from cluster.files.importers.platforms import timers
    from cluster.files.importers.storage.sentences import pools
    from cluster.files.importers.totals import left_out, pinned, reduced, skipped

    yield _summary(imported.inventory)
    if imported.joined is not None:
        yield from imported.joined.sentences()
    yield from (f"left out: {sentence}" for sentence in skipped(imported.inventory))
    yield from (f"left out: {sentence}" for sentence in left_out(imported.inventory))
    shared = imported.inventory.shared
    yield from (f"shared: {sentence}" for sentence in shared[:_MOST_SHARED])
    if len(shared) > _MOST_SHARED:
        yield f"shared: {len(shared) - _MOST_SHARED:,} more; see the comments in the file"
    yield from reduced(imported.exported, imported.inventory)
    yield from pools(imported.inventory)
    yield from host_vms(imported.inventory)
    yield from pinned(imported.inventory)
    yield f"platform: {imported.inventory.platform}; {timers(imported.inventory)}"
    yield from _assumed(
        imported.inventory.decisive_assumptions, len(imported.inventory.assumptions)
    )
    count = sum(map(len, imported.renamed.values()))
    if count:
        yield f"names changed: {count}; see the comments in the file for the originals"


def _assumed(decisive: Sequence[str], total: int) -> Iterator[str]:
    """Yield the assumptions that can reverse an answer, and the number of the others."""
    yield from (f"assumed: {sentence}" for sentence in decisive)
    if others := total - len(decisive):
        noun = "more detail" if decisive else "detail"
        yield f"assumed: {format_count(others, noun)}; see the comments in the file, or use --json"


def _summary(inventory: ImportedInventory) -> str:
    from cluster.files.importers.totals import totals

    found = totals(inventory)
    return (
        f"{format_count(found['hosts'], 'host')} in {format_count(found['clusters'], 'cluster')}, "
        f"{format_count(found['vms'], 'VM')} ({found['running']} running) with {found['vcpus']} "
        f"vCPUs, {format_size(found['memory_bytes'])} of memory and "
        f"{format_size(found['disk_bytes'])} of disk space"
    )
