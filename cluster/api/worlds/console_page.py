"""Everything that the console of a running datacenter knows, as one page or as a history file."""

from __future__ import annotations

import base64
import json
import zlib
from http import HTTPStatus
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from cluster.api.errors import Unreachable
from cluster.live.network.loopback_http import NoAnswer, request
from cluster.live.run.run_state import RunState
from fusion.errors import Refused

#: Wall-clock time for the answer.
PATIENCE_S = 30.0


def saved_page(run: RunState) -> bytes:
    """Return the page. Raises ``Unreachable`` where the console does not answer, and ``Refused``
    where people have to log in.
    """
    address = urlsplit(run.console_url)
    token = parse_qs(address.query).get("token", [""])[0]
    if not token:
        raise Refused(f"log in at {run.console_url} and save the page from the Runs view")
    cookie = {"Cookie": f"fusion-{address.port}={token}"}
    try:
        answer = request(f"http://{address.netloc}/run.html", timeout_s=PATIENCE_S, headers=cookie)
    except NoAnswer as error:
        reason = str(error)
    else:
        if answer.status == HTTPStatus.OK:
            return answer.body
        reason = answer.summary()
    raise Unreachable(
        f"the console is not responding ({reason}); see {run.folder}/logs/console.log"
    )


def write_history(run: RunState, folder: Path) -> None:
    """Write what the console has seen as the history file of ``folder``.

    Raises as ``saved_page`` does, or ``OSError``.
    """
    # It imports numpy, which would slow the start of commands.
    from cluster.telemetry.state_history.history_file import FORMAT, FRAMES, TABLES, summary

    _, _, rest = saved_page(run).partition(b'<script type="application/json" id="data">')
    data = json.loads(rest.partition(b"</script>")[0])
    document = json.loads(zlib.decompress(base64.b64decode(data["pictures"][0]), -15))
    chunks = {int(number): base64.b64decode(text) for number, text in data["chunks"][0].items()}
    # A console drops its oldest chunks, and a file counts from 0.
    index = [[at, *row[1:3], len(chunks[row[0]])] for at, row in enumerate(document["chunks"])]
    (folder / FRAMES).write_bytes(b"".join(chunks.values()))
    document = {"format": FORMAT, "summary": summary(document), **document, "chunks": index}
    (folder / TABLES).write_text(json.dumps(document), encoding="utf-8")
