"""Token of a run on several machines, without which its supervisor and relays take no orders.

TLS alone would not do: a relay adds its certificate to the calls of every user of its machine.
"""

from __future__ import annotations

from hmac import compare_digest
from pathlib import Path
from typing import Any

from cluster.live.run.credentials import RUN_TOKEN
from cluster.live.run.permissions import write_private
from fusion.errors import Refused

_KEY = "fusion-run-token"


def save_token(run: Path, token: str) -> None:
    write_private(run / RUN_TOKEN, token)


def token_metadata(run: Path) -> tuple[tuple[str, str]]:
    """Return the metadata of a call by the owner of the folder ``run``. Raises ``Refused``."""
    try:
        return ((_KEY, (run / RUN_TOKEN).read_text(encoding="ascii")),)
    except OSError as error:
        raise Refused(f"{run / RUN_TOKEN} cannot be read: {error.strerror}") from error


def check_token(given: str, token: str) -> None:
    """Raise ``Refused`` unless ``given`` is the ``token`` of the run."""
    if not compare_digest(given.encode(), token.encode()):
        raise Refused("the request doesn't include this run's token")


def check_call(context: Any, token: str) -> None:
    """Raise ``Refused`` unless the call with this gRPC ``context`` has ``token``."""
    check_token(dict(context.invocation_metadata() or ()).get(_KEY, ""), token)
