"""Stand-ins for Prometheus and Grafana, as programs on the path of any system.

Run as a script, this is the one for Prometheus. It accepts the requests of ``fusion observe``, has
no samples, and shows the number of its reloads at any page.
"""

from __future__ import annotations

import json
import signal
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

GRAFANA = Path(__file__).parents[2] / "live" / "planted_grafana.py"

OPTIONS = dict(word.partition("=")[::2] for word in sys.argv[1:])


def install(folder, name):
    """Write the program ``name`` to ``folder``, as pip writes the commands of a package."""
    from pip._vendor.distlib.scripts import ScriptMaker

    folder.mkdir(exist_ok=True)
    script = GRAFANA if name == "grafana" else Path(__file__)
    maker = ScriptMaker(None, str(folder))
    maker.variants = {""}
    maker.set_mode = True
    maker.script_template = f"import runpy\nrunpy.run_path({str(script)!a}, run_name='__main__')\n"
    maker.make(f"{name} = unused:unused")


class Prometheus(BaseHTTPRequestHandler):
    reloads = 0

    def do_GET(self):
        self._answer({"reloads": self.reloads})

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/-/reload" and "--web.enable-lifecycle" in OPTIONS:
            Prometheus.reload()
        if self.path.endswith("/snapshot"):
            blocks = Path(OPTIONS["--storage.tsdb.path"], "snapshots", "first")
            blocks.mkdir(parents=True)
            (blocks / "block").touch()
        self._answer({"data": {"name": "first", "result": []}})

    @classmethod
    def reload(cls, *_):
        cls.reloads += 1

    def _answer(self, document):
        body = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    if hasattr(signal, "SIGHUP"):
        signal.signal(signal.SIGHUP, Prometheus.reload)
    address, _, port = OPTIONS["--web.listen-address"].partition(":")
    HTTPServer((address, int(port)), Prometheus).serve_forever()
