"""The file from which ``chaos survey --now`` surveys a running datacenter."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import output
from cluster.files.datacenter.resolved import resolved_text
from cluster.files.output_files import claim_file, write_output
from cluster.tools.fault_forecast.running import read_running
from cluster.tools.fault_forecast.survey_start import survey_start
from cluster.tools.survey.analysis.services import services_of
from fusion.errors import Refused


@contextmanager
def file_of_now(name: str, folder: Path | None) -> Iterator[str]:
    """Read the present state of the datacenter ``name`` once, and yield a file that has it.

    It stays in ``folder``, if given: the experiments of a report begin with it. Raises ``Refused``
    if no VM runs.
    """
    datacenter, notes = survey_start(asyncio.run(read_running(find_living(name))))
    for note in notes:
        output.note(f"note: {note}")
    if not services_of(datacenter).services:
        raise Refused(f"datacenter {name} has no running VMs")
    text = resolved_text(datacenter, with_secrets=False)
    with TemporaryDirectory() as temporary:
        file = (folder or Path(temporary)) / f"{name}-now.json"
        claim_file(file, output.note)
        write_output(file, text)
        yield str(file)
