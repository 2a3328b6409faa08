"""Tells experiments from datacenter files, without importing experiments for the latter."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter.loader import MAX_FILE_BYTES
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.tools.chaos.experiments import experiments
from fusion.errors import InvalidInput


def is_experiment(source: str) -> bool:
    """Return whether ``source`` is a packaged experiment, or a file with keys that only experiments
    have. Its content is not checked.
    """
    if source in experiments():
        return True
    if not Path(source).is_file():
        return False
    try:
        tree, _ = document.parse(read_text(Path(source), MAX_FILE_BYTES), source)
    except InvalidInput, OSError:  # reported when the file is loaded
        return False
    if not isinstance(tree, dict):
        return False
    if "faults" not in tree and tree.keys() <= DatacenterFile.key_names():
        return False
    from cluster.tools.chaos.file.loader import has_own_keys  # it brings the model of experiments

    return has_own_keys(tree)
