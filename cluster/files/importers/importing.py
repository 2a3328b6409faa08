"""Import of an export of any known kind."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.files.datacenter.reading.text import read_text
from cluster.files.importers.differences import differences
from cluster.files.importers.fitting import assume_defaults, fit
from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.live_optics.reader import has_inventory
from cluster.files.importers.loads.files import LoadFiles
from cluster.files.importers.loads.joined import Joined
from cluster.files.importers.loads.joining import count_vms
from cluster.files.importers.loads.workbooks import has_loads_of_vms
from cluster.files.importers.managers.choice import choose_manager_vms
from cluster.files.importers.managers.search import find_managers
from cluster.files.importers.memory import assume_used_memory
from cluster.files.importers.migrations import assume_migrations
from cluster.files.importers.names import rename
from cluster.files.importers.parts.choice import chosen_clusters
from cluster.files.importers.parts.removal import keep_clusters, remaining_names
from cluster.files.importers.places import apply_places
from cluster.files.importers.platforms import fit_quorums
from cluster.files.importers.proxmox_replication import Job, read_jobs
from cluster.files.importers.rule_strengths import assume_strengths
from cluster.files.importers.sources import read_inventory
from cluster.files.importers.tables.limits import MAX_FILE_BYTES
from cluster.files.importers.tables.workbook import Workbook, is_workbook
from cluster.files.importers.totals import totals
from cluster.files.importers.unknowns import mark_missing_settings
from cluster.files.importers.writer import datacenter_text
from fusion.errors import InvalidInput


@dataclass(frozen=True, slots=True)
class Imported:
    """Datacenter file with the inventory that it describes.

    ``renamed`` has the new names by the old ones, for each key of the file, and ``exported`` the
    totals of the export, which differ where VMs had to be made smaller. ``joined`` tells which VMs
    got measured loads.
    """

    text: str
    inventory: ImportedInventory
    renamed: dict[str, dict[str, str]]
    exported: dict[str, int]
    joined: Joined | None = None


def import_export(
    source: Path,
    tables: Sequence[Path] = (),
    encoding: str | None = None,
    loads: LoadFiles | None = None,
    platform: str | None = None,
    *,
    clusters: Sequence[str] = (),
    replication: Path | None = None,
) -> Imported:
    """Return the datacenter file for the export at ``source``, with the places in ``tables`` and
    the measured ``loads``. ``platform`` replaces that of the export. If ``clusters`` are
    named, the others are left out. ``replication`` has the jobs of Proxmox VE.

    Raises ``InvalidInput`` if it is of no known kind, or has values that cannot be read.
    """
    path = source
    try:
        inventory = read_inventory(
            source, encoding, None if replication is None else _jobs(replication, encoding)
        )
        if replication is not None and inventory.platform != "proxmox":
            raise InvalidInput(
                "--replication: only Proxmox VE has replication jobs; remove this option"
            )
        for path in tables:
            apply_places(path, inventory, encoding)
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error
    inventory.managers = find_managers(inventory)
    inventory.platform = platform or inventory.platform
    chosen = chosen_clusters(inventory, clusters)
    part = replace(
        inventory,
        hosts=[host for host in inventory.hosts if host.cluster in chosen],
        vms=[vm for vm in inventory.vms if vm.cluster in chosen],
    )
    exported = totals(part)
    joined = None if loads is None else loads.join(inventory, encoding)
    inventory.differences += differences(part)
    fit(inventory)
    renamed = rename(inventory)
    if clusters:
        keep_clusters(inventory, chosen)
        renamed = remaining_names(renamed, inventory)
        if joined is not None:
            count_vms(inventory, joined)
    choose_manager_vms(inventory)
    assume_strengths(inventory)
    assume_defaults(inventory)
    assume_used_memory(inventory)
    assume_migrations(inventory)
    fit_quorums(inventory)
    mark_missing_settings(inventory)
    inventory.state_entries()
    if loads is not None:
        loads.name_traces(inventory)
    return Imported(datacenter_text(inventory), inventory, renamed, exported, joined)


def has_own_loads(source: Path) -> bool:
    """Return whether ``source`` is an inventory with measured loads, as Live Optics writes."""
    try:
        if not (source.is_file() and is_workbook(source)):
            return False
        workbook = Workbook(source)
    except InvalidInput, OSError:
        return False  # the import reports it
    return has_inventory(workbook) and has_loads_of_vms(workbook)


def _jobs(path: Path, encoding: str | None) -> list[Job]:
    try:
        text = read_text(path, MAX_FILE_BYTES, encoding, str(path))
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error
    return read_jobs(text, path.name)
