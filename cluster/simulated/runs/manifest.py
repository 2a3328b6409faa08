"""Manifests of recorded runs, which are sufficient to repeat them."""

from __future__ import annotations

import csv
import hashlib
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from cluster.files.datacenter_json import from_json, to_json
from cluster.files.output_files import reported, write_text
from cluster.runtime.policies.loading import all_sources, is_reference, with_references
from cluster.runtime.policies.loading import read as read_policy
from cluster.simulated.runs.change_records import from_records, to_records
from cluster.simulated.runs.changes import ReplacedPolicy, RunChange
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.summary import document_of
from fusion.errors import InvalidInput
from fusion.programs.notes import NOT_REPEATABLE

MANIFEST = "manifest.json"
INPUTS = "inputs"
FORMAT = 1


def write_manifest(
    request: RunRequest, outcome: RunOutcome, period_s: float, folder: Path, origin: Provenance
) -> None:
    """Write the manifest of a run whose other files are in ``folder``. Raises ``Unwritten``."""
    copied = _with_policies(request, _copies_of_policies(request, folder).__getitem__)
    manifest = {
        "format": FORMAT,
        "for_s": request.for_s,
        "orders_every_s": request.orders_every_s,
        "orders_for": request.orders_for,
        "aimed_faults": request.aimed_faults,
        **({"is_cut_off": True} if request.is_cut_off else {}),
        **({"skips_quiet": True} if request.skips_quiet else {}),
        **({"repeats_exactly": False} if NOT_REPEATABLE in request.datacenter.notes else {}),
        "changes": to_records(copied.changes),
        "sampled_every_s": period_s,
        **document_of(outcome),
        **origin.to_json(),
        "configuration": to_json(copied.datacenter),
    }
    text = json.dumps(manifest, indent=2, ensure_ascii=False, allow_nan=False)
    write_text(folder / MANIFEST, text + "\n")


def _copies_of_policies(request: RunRequest, folder: Path) -> dict[str, str]:
    """Copy the policies of ``request`` into ``folder``; return the references to the copies."""
    sources = all_sources(request.datacenter)
    for change in request.changes:
        if isinstance(change, ReplacedPolicy) and is_reference(change.policy):
            sources[change.policy] = read_policy(change.policy)
    copied = {}
    for reference, policy in sources.items():
        files = dict(policy.contents())
        digest = hashlib.sha256(b"".join(files.values())).hexdigest()
        place = Path(INPUTS) / digest[:12]
        for name, content in files.items():
            copy = folder / place / name
            with reported(copy):
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(content)
        copied[reference] = f"{(place / policy.path.name).as_posix()}:{policy.name}"
    return copied


def _with_policies(request: RunRequest, changed: Callable[[str], str]) -> RunRequest:
    """Return ``request`` with each reference to a custom policy ``changed``."""

    def named(change: RunChange) -> RunChange:
        if isinstance(change, ReplacedPolicy) and is_reference(change.policy):
            return replace(change, policy=changed(change.policy))
        return change

    return replace(
        request,
        datacenter=with_references(request.datacenter, changed),
        changes=tuple(map(named, request.changes)),
    )


@dataclass(frozen=True, slots=True)
class Manifest:
    """A recorded run: its request, its result and its origin.

    ``digests`` are those at heartbeats, by their instants. Old records have none.
    """

    request: RunRequest
    digest: str
    simulated_s: float
    origin: Provenance
    interrupted: bool = False
    digests: Mapping[float, str] = field(default_factory=dict)


def read_manifest(folder: Path) -> Manifest:
    """Return the manifest in ``folder``. Raises ``InvalidInput`` where there is no usable one."""
    path = folder / MANIFEST
    tree = _tree(path)
    try:
        if tree["format"] != FORMAT:
            raise InvalidInput(
                f"{path}: format {tree['format']} is not supported; this version reads format "
                f"{FORMAT}"
            )
        origin = Provenance.from_json(tree)
        request = RunRequest(
            from_json(tree["configuration"]),
            for_s=float(tree["for_s"]),
            orders_every_s=tree["orders_every_s"],
            orders_for=tree.get("orders_for", ""),
            aimed_faults=tree.get("aimed_faults", False),
            changes=from_records(tree.get("changes", [])),
            is_cut_off=tree.get("is_cut_off", False),
            skips_quiet=tree.get("skips_quiet", False),
        )
        return Manifest(
            _with_policies(request, lambda copy: str(folder.absolute() / copy)),
            str(tree["digest"]),
            float(tree["simulated_s"]),
            origin,
            interrupted=bool(tree.get("interrupted")),
            digests=_digests(folder),
        )
    except InvalidInput as mistake:
        raise InvalidInput(f"{path}: {mistake}") from None
    except (KeyError, TypeError, ValueError) as error:
        raise InvalidInput(f"{path}: incomplete ({type(error).__name__}: {error})") from None


def _digests(folder: Path) -> dict[float, str]:
    """Return the digests at heartbeats; none where there is no table of them."""
    path = folder / "digests.csv"
    try:
        with path.open(encoding="utf-8", newline="") as file:
            rows = csv.reader(file)
            next(rows)
            return {float(instant_s): digest for instant_s, digest in rows}
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise InvalidInput(f"{path.name} cannot be read: {error.strerror}") from None
    except ValueError, StopIteration, csv.Error:
        raise InvalidInput(
            f"{path.name} is damaged; without it, only the end is compared"
        ) from None


def _tree(path: Path) -> dict[str, Any]:
    try:
        tree = json.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError, NotADirectoryError:
        raise InvalidInput(
            f"{path.parent}: not a recorded run ({MANIFEST} is missing); record one with fusion "
            "sim --out"
        ) from None
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from None
    except ValueError as error:
        raise InvalidInput(f"{path}: not valid JSON ({error})") from None
    if not isinstance(tree, dict):
        raise InvalidInput(f"{path}: not a manifest")
    return tree
