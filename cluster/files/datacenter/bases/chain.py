"""Reader of a file's base, of the base of that, and so on."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.reading.sources import MAX_FILE_BYTES, NO_FILE, Source, read_source
from cluster.files.datacenter.resolved import is_resolved
from cluster.files.datacenter.schema.mistakes import DatacenterFileError, shown
from fusion.errors import InvalidInput

#: Limit of the bases of one file. Together they may be as long as one file.
MAX_BASES = 100


class Layer(NamedTuple):
    """One of the files of a datacenter, with its tree and the mistakes that its parser found."""

    file: Source
    tree: dict[Any, Any]
    mistakes: Sequence[str] = ()


def read_chain(top: Layer, origins: Origins) -> list[Layer]:
    """Return ``top`` after its bases, the lowest first. Raises ``DatacenterFileError``."""
    chain = [top]
    while "base" in chain[-1].tree:
        try:
            file = _base_of(chain)
        except InvalidInput as error:
            raise _refusal(chain[-1], str(error), origins) from None
        tree, mistakes = document.parse(file.text, file.name)
        if not isinstance(tree, dict) or "question" in tree:
            kind = "an experiment" if isinstance(tree, dict) else "not a mapping"
            raise _refusal(chain[-1], f"{file.name} is {kind}; specify a datacenter file", origins)
        chain.append(Layer(file, tree, mistakes))
    return chain[::-1]


def _base_of(chain: Sequence[Layer]) -> Source:
    """Return the base of the last file of ``chain``. Raises ``InvalidInput``."""
    written = chain[-1].tree["base"]
    if not isinstance(written, str) or written in ("", NO_FILE) or "\0" in written:
        raise InvalidInput(
            f"{shown(written)} is not a single file or packaged scenario; for example, base: "
            "estate.yaml"
        )
    base = read_source(written, chain[-1].file.folder or Path())
    files = [layer.file for layer in chain]
    identities = [_identity(file) for file in files]
    if _identity(base) in identities:
        circle = [*files[identities.index(_identity(base)) :], base]
        names = " -> ".join(file.name for file in circle)
        raise InvalidInput(f"the bases form a cycle: {names}; remove one of them")
    if len(chain) > MAX_BASES:
        raise InvalidInput(
            f"a file can have at most {MAX_BASES} levels of bases; combine some of them"
        )
    if sum(len(file.text) for file in (*files[1:], base)) > MAX_FILE_BYTES:
        raise InvalidInput(f"the bases are too large; the limit is {MAX_FILE_BYTES >> 20} MiB")
    if is_resolved(base.text):
        raise InvalidInput(
            f"{base.name} is a datacenter's state, which can't be changed; specify the datacenter "
            "file instead"
        )
    return base


def _identity(file: Source) -> Path | str:
    """Return a value that is the same for all paths to a file."""
    return file.name if file.folder is None else Path(file.name).resolve()


def _refusal(layer: Layer, sentence: str, origins: Origins) -> DatacenterFileError:
    return origins.error([origins.mistake_in(layer.file, f"base: {sentence}")])
