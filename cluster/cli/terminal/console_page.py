"""Page of a running datacenter with everything that its console knows, as one file."""

from __future__ import annotations

from urllib.parse import parse_qs, urlsplit
from urllib.request import ProxyHandler, Request, build_opener

from cluster.api.errors import Unreachable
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
        raise Refused(f"log in at {run.console_url}, and save the page in its view Runs")
    request = Request(f"http://{address.netloc}/run.html")
    request.add_header("Cookie", f"fusion-{address.port}={token}")
    try:
        with build_opener(ProxyHandler({})).open(request, timeout=PATIENCE_S) as answer:
            return bytes(answer.read())
    except (OSError, ValueError) as error:
        raise Unreachable(
            f"the console does not answer ({error}); see {run.folder}/logs/console.log"
        ) from None
