"""Check of stand-ins against the classes in whose place tests use them."""

from __future__ import annotations

import inspect
from collections.abc import Callable


def stands_in_for[T](*real: type) -> Callable[[type[T]], type[T]]:
    """Decorate a class that is used in place of ``real`` ones: its public methods must be theirs,
    with the same parameters, so that it fails when they change.
    """

    def check(stand_in: type[T]) -> type[T]:
        for name, method in vars(stand_in).items():
            if name.startswith("_") or not inspect.isfunction(method):
                continue
            theirs = [getattr(one, name) for one in real if hasattr(one, name)]
            names = " and ".join(one.__name__ for one in real)
            ours = f"{stand_in.__name__}.{name}"
            assert theirs, f"{ours}: {names} has no such method"
            assert form(method) in map(form, theirs), (
                f"{ours}{inspect.signature(method)} differs from that of {names}: "
                f"{inspect.signature(theirs[0])}"
            )
        return stand_in

    return check


def form(method: Callable[..., object]) -> object:
    """Return how ``method`` is called: its parameters without their types."""
    parameters = inspect.signature(method).parameters.values()
    return inspect.iscoroutinefunction(method), [
        (one.name, one.kind, one.default is not one.empty) for one in parameters
    ]
