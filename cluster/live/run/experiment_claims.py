"""Claims of datacenters by live experiments, so that each datacenter has one experiment at a time.

A claim begins before the datacenter is launched, and ends after its shutdown. So it is a file in
the folder of all datacenters, and not in that of a run. The claim of a killed process is void.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RecordedProcess, home
from cluster.system import files, locks
from fusion.errors import Refused


@dataclass(frozen=True, slots=True)
class ExperimentClaim:
    """The ``experiment`` of the process ``owner``; ``scenario`` is the source of its datacenter."""

    experiment: str
    scenario: str
    owner: RecordedProcess


@contextmanager
def changing_claims() -> Iterator[None]:
    """Keep other processes from adding and removing claims during the block."""
    home().mkdir(parents=True, exist_ok=True)
    descriptor = locks.open_folder(home())
    try:
        locks.lock(descriptor)
        yield
    finally:
        os.close(descriptor)


def claim_of(datacenter: str) -> ExperimentClaim | None:
    """Return the claim of a living process on ``datacenter``, if there is one."""
    # A power failure can leave the file empty.
    with suppress(FileNotFoundError, ValueError, TypeError, KeyError):
        record = json.loads(files.read_bytes(_file(datacenter)))
        owner = RecordedProcess(**record["owner"])
        if alive(owner):
            return ExperimentClaim(record["experiment"], record["scenario"], owner)
    return None


def check_unclaimed(datacenters: Iterable[str]) -> None:
    """Raise ``Refused`` if an experiment has claimed one of ``datacenters``."""
    for datacenter in datacenters:
        if claim := claim_of(datacenter):
            raise in_use(datacenter, claim.experiment, f"pid {claim.owner.pid}")


def in_use(datacenter: str, experiment: str, where: str) -> Refused:
    """Return the refusal of a second experiment; ``where`` locates the command of the first."""
    return Refused(
        f"experiment {experiment} ({where}) is already using datacenter {datacenter}, and two "
        "experiments would interfere with each other; try again when it has finished"
    )


def add_claim(datacenter: str, claim: ExperimentClaim) -> None:
    """Claim ``datacenter``. Call this within ``changing_claims``, after ``check_unclaimed``."""
    files.write_atomically(_file(datacenter), json.dumps(asdict(claim)))


def remove_claim(datacenter: str) -> None:
    """End the claim of this process on ``datacenter``."""
    with suppress(OSError), changing_claims():  # at worst, it ends with the process
        files.remove(_file(datacenter))


def _file(datacenter: str) -> Path:
    return home() / f".experiment-in-{datacenter}.json"
