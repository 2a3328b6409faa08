"""Network of commands and programs beside a running datacenter."""

from __future__ import annotations

from cluster.live.network.addresses import AddressBook
from cluster.live.network.network import LiveNetwork
from cluster.live.network.tls import Tls
from cluster.live.run.run_state import RunState
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of


def network_beside(run: RunState) -> LiveNetwork:
    """Return a network to all parties of ``run``, whose time limits are those of ``Patience``."""
    addresses = AddressBook(run.file, run.addresses)
    return LiveNetwork(addresses, Patience(clock_of(run)), Tls.recorded(run.tls))
