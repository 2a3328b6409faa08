"""The VRM detects that a host is silent, but does not change its state."""

from contextlib import AbstractContextManager

from cluster.roles.vrm.availability.liveness import Liveness
from tests.simulated.bugs.replacing import replaced

SEEDS = 3
FIRST = 2


def planted() -> AbstractContextManager[None]:
    return replaced(Liveness, "sweep", lambda _: lambda liveness: None)
