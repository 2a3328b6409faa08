"""Interface of databases whose transactions are repeated on another node."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from cluster.runtime.hooks import Event


class Statement(NamedTuple):
    """Statement of a transaction, to be carried out for each of ``rows``."""

    text: str
    rows: Sequence[Sequence[object]]


#: Statements that are committed together.
Transaction = Sequence[Statement]


class LoggedStore(Protocol):
    """Database that passes each transaction to ``committed`` after its commit."""

    committed: Event[[Transaction]]

    def generation(self) -> int:
        """Return the number of this run of its role; 0 before it has begun."""
        ...
