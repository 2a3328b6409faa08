"""The VRM does not resend settings to a host that was silent when they were changed."""

from contextlib import AbstractContextManager

from cluster.roles.vrm.vms.configuration import VmConfiguration
from tests.simulated.bugs.replacing import replaced

SEEDS = 20
FIRST = 2


def planted() -> AbstractContextManager[None]:
    return replaced(VmConfiguration, "resend", lambda _: lambda configuration, host: None)
