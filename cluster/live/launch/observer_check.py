"""The test that Prometheus and Grafana have to pass at each start, whoever starts them.

Grafana listens and calls itself healthy even if none of its panels can work. So it is also asked
for the health of the data source and for the first dashboard. Its anonymous user may ask for both.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path

from cluster.live.network.loopback_http import HttpAnswer, NoAnswer, request
from cluster.live.run.observer_record import added_plugins
from cluster.live.run.ports import is_free
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RecordedProcess
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.telemetry.observe import programs
from cluster.telemetry.observe.addresses import FIRST_DASHBOARD
from cluster.telemetry.observe.grafana import DATASOURCE_UID
from cluster.telemetry.observe.programs import GRAFANA, READY_PATHS, Program
from fusion.errors import FusionError

#: Prometheus first reads its log, and Grafana creates its database. In this limit and the next
#: three, waits of the program for a processor do not count.
_READY_WITHIN_S = 90.0

_FIRST_ANSWERS_WITHIN_S = 30.0

#: Grafana may answer before it has loaded the data source and the dashboards.
_PROVISIONED_WITHIN_S = 30.0

#: It loads its plugins first, and downloads none, so a missing one does not appear later.
_PLUGIN_WITHIN_S = 10.0

_ANSWER_S = 20.0
_POLL_S = 0.05

#: Grafana logs each request that it refuses, so those are repeated less often.
_ASK_GRAFANA_EVERY_S = 0.5

#: Grafana's error for a plugin that it has not loaded. Some versions send only a text.
_NO_PLUGIN_ID = "plugin.notRegistered"
_NO_PLUGIN_TEXTS = ("Plugin not registered", "Unable to find datasource plugin")

#: The end of a log that is searched for a reason, and the characters of it that are quoted.
_LOG_TAIL_BYTES = 16384
_QUOTED_LENGTH = 300


@dataclass(frozen=True, slots=True)
class _Defect:
    """Something that a program lacks; it is a failure once ``patience_s`` have passed."""

    text: str
    patience_s: float
    remedy: str = ""


def check_port(program: Program) -> None:
    """Raise ``FusionError`` if another server has the port; it would answer in place of ours."""
    if not is_free(program.port, program.address):
        raise FusionError(
            f"{program.name} failed to start: port {program.port} is in use; run 'fusion observe' "
            "to pick another port"
        )


def wait_until_working(
    program: Program, process: RecordedProcess, log: Path, check_stop: Callable[[], None]
) -> None:
    """Return once ``program`` can do its job. ``check_stop`` may raise an exception to end that.

    Raises ``FusionError`` with what it lacks and the remedy, or if it ends.
    """

    def check_running() -> None:
        check_stop()
        if not alive(process):
            raise unexpected_end(program.name, log)

    silence = _Defect("it is not responding", _READY_WITHIN_S)
    asking = _Asking(lambda: _defects_of_server(program), silence, _POLL_S)
    if defects := asking.lasting_defects(process, check_running):
        raise FusionError(f"{program.name} is not working: {defects[0].text}; {_see(log)}")
    if program.name != GRAFANA:
        return
    silence = _Defect("it doesn't respond to data source requests", _FIRST_ANSWERS_WITHIN_S)
    asking = _Asking(lambda: _defects_of_grafana(program.url), silence, _ASK_GRAFANA_EVERY_S)
    if defects := asking.lasting_defects(process, check_running):
        texts = ", and ".join(defect.text for defect in defects)
        remedy = defects[0].remedy or (
            f"fix the problem reported in {log}, or {programs.how_to_get(GRAFANA)}"
        )
        raise FusionError(f"grafana cannot show the dashboards: {texts}; {remedy}")


def unexpected_end(name: str, log: Path) -> FusionError:
    """Return the error for the program ``name``, which has ended by itself."""
    return FusionError(f"{name} exited unexpectedly; {_see(log)}")


def problem_of(name: str, error: Exception) -> str:
    """Return the message for any ``error`` at the start of the program ``name``."""
    if isinstance(error, FusionError):
        return str(error)
    return f"{name} failed to start: {str(error) or type(error).__name__}"


class _Asking:
    """Repeats requests in a thread, so that a program that never answers blocks no caller.

    ``silence`` is the defect until ``find_defects`` has returned for the first time.
    """

    def __init__(
        self, find_defects: Callable[[], Sequence[_Defect]], silence: _Defect, every_s: float
    ) -> None:
        self._find_defects = find_defects
        self._every_s = every_s
        self._defects: Sequence[_Defect] = [silence]
        self._is_over = threading.Event()

    def lasting_defects(
        self, process: RecordedProcess, check_running: Callable[[], None]
    ) -> Sequence[_Defect]:
        """Wait until there are no defects, or until all have had their time; return them."""
        watch = ProcessStopwatch(process.pid)
        threading.Thread(target=self._ask, daemon=True).start()
        try:
            while True:
                self._is_over.wait(_POLL_S)
                check_running()
                defects, waited_s = self._defects, watch.read_s()
                if all(waited_s > defect.patience_s for defect in defects):
                    return defects
        finally:
            self._is_over.set()

    def _ask(self) -> None:
        while not self._is_over.is_set():
            self._defects = self._find_defects()
            if not self._defects:
                return
            self._is_over.wait(self._every_s)


def _defects_of_server(program: Program) -> list[_Defect]:
    try:
        answer = request(program.url + READY_PATHS[program.name], timeout_s=_ANSWER_S)
    except NoAnswer as error:
        return [_Defect(f"it is not responding ({error})", _READY_WITHIN_S)]
    if answer.status != HTTPStatus.OK:
        return [_Defect(f"it is not ready ({answer.summary()})", _READY_WITHIN_S)]
    return []


def _defects_of_grafana(url: str) -> list[_Defect]:
    return list(filter(None, (_defect_of_data_source(url), _defect_of_dashboard(url))))


def _defect_of_data_source(url: str) -> _Defect | None:
    subject = f"its data source {DATASOURCE_UID}"
    try:
        answer = _ask_data_source(url)
    except NoAnswer as error:
        return _Defect(f"{subject} is not responding ({error})", _PROVISIONED_WITHIN_S)
    if _lacks_plugin(answer):
        command = programs.plugin_command(added_plugins())
        remedy = f"install it with this command, then run 'fusion observe':\n{command}"
        return _Defect("the Prometheus data source plugin is missing", _PLUGIN_WITHIN_S, remedy)
    if answer.status != HTTPStatus.OK or answer.document().get("status") == "ERROR":
        text = f"{subject} cannot query Prometheus ({answer.summary()})"
        return _Defect(text, _PROVISIONED_WITHIN_S)
    return None


def _ask_data_source(url: str) -> HttpAnswer:
    """Return the answer to its health check, or else to a query through it.

    Early versions of Grafana 9 have no such check for Prometheus, and work all the same.
    """
    sources = f"{url}/api/datasources"
    answer = request(f"{sources}/uid/{DATASOURCE_UID}/health", timeout_s=_ANSWER_S)
    if answer.status != HTTPStatus.NOT_FOUND or _lacks_plugin(answer):
        return answer
    query = f"{sources}/proxy/uid/{DATASOURCE_UID}/api/v1/query?query=1"
    return request(query, timeout_s=_ANSWER_S)


def _lacks_plugin(answer: HttpAnswer) -> bool:
    document = answer.document()
    return document.get("messageId") == _NO_PLUGIN_ID or document.get("message") in _NO_PLUGIN_TEXTS


def _defect_of_dashboard(url: str) -> _Defect | None:
    try:
        answer = request(f"{url}/api/dashboards/uid/{FIRST_DASHBOARD}", timeout_s=_ANSWER_S)
    except NoAnswer as error:
        reason = str(error)
    else:
        if answer.status == HTTPStatus.OK:
            return None
        reason = answer.summary()
    text = f"it has not loaded the dashboard {FIRST_DASHBOARD} ({reason})"
    return _Defect(text, _PROVISIONED_WITHIN_S)


def _see(log: Path) -> str:
    """Return a pointer to ``log``, with its last error, or else its last line."""
    try:
        with log.open("rb") as opened:
            opened.seek(max(0, log.stat().st_size - _LOG_TAIL_BYTES))
            lines = opened.read().decode(errors="replace").strip().splitlines()
    except OSError:
        lines = []
    if not lines:
        return f"see {log}"
    errors = [line for line in lines if "error" in line.lower()]
    printable = "".join(filter(str.isprintable, (errors or lines)[-1]))
    return f"see {log}, which says: {printable.strip()[:_QUOTED_LENGTH]}"
