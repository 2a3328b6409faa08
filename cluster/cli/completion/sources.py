"""Names for completion: those of this installation and machine, and of a running datacenter.

Each source imports what it needs itself, since a Tab uses few of them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from fusion.errors import FusionError

_PACKAGE = Path(__file__).parents[2]


def names_of(sources: Sequence[str], datacenter: str | None, owner: str) -> Iterator[str]:
    """Yield the names of all ``sources``. ``owner`` is the VM or volume of snapshots."""
    for source in sources:
        if source in LOCAL:
            yield from LOCAL[source](datacenter)
    if live := [source for source in sources if source not in LOCAL]:
        from cluster.live.run.run_state import find

        with suppress(FusionError):
            run = find(datacenter)
            from cluster.api.worlds.quick_names import quick_names  # gRPC only if one runs

            yield from quick_names(run, live, owner)


def _packaged(folder: str) -> list[str]:
    return sorted(file.stem for file in (_PACKAGE / folder).glob("*.yaml"))


def _examples(_: str | None) -> Iterable[str]:
    from cluster.cli.manual.examples import examples

    return [each.name for each in examples()]


def _pages(_: str | None) -> Iterable[str]:
    from cluster.cli.manual.pages import pages

    return pages()


def _in_home(pattern: str, datacenter: str | None = None) -> list[Path]:
    """Return the paths that match ``pattern`` in the folder of a datacenter, or of any."""
    from cluster.live.run.run_state import home

    found = home().glob(f"*/{pattern}")
    return sorted(each for each in found if datacenter in (None, each.relative_to(home()).parts[0]))


#: Sources that need no running datacenter, as functions of the datacenter that was chosen.
LOCAL: Mapping[str, Callable[[str | None], Iterable[str]]] = {
    "scenarios": lambda _: _packaged("files/scenarios"),
    "experiments": lambda _: _packaged("tools/chaos/experiments"),
    "examples": _examples,
    "pages": _pages,
    "datacenters": lambda _: [each.parent.name for each in _in_home("run.json")],
    "recorded-datacenters": lambda _: [each.parent.name for each in _in_home("run-*")],
    "runs": lambda chosen: [each.name for each in _in_home("run-*", chosen)],
    "states": lambda chosen: [each.name for each in _in_home("states/[!.]*", chosen)],
}
