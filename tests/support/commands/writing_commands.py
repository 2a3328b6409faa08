"""Every command that writes files, with a small datacenter that has secrets in all possible keys.

Each command writes below the folder ``out``.
"""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path
from unittest import mock

from tests.support.commands.cli_output import run_command

SECRET = "s3cr3t"

_RUN, _SURVEY = "chaos run a.yaml", "chaos survey lab.yaml --quick --jobs 1"
_QUESTIONS = " ".join(
    f"--question {name}" for name in ("fewest-hosts", "headroom", "oversized", "full-when")
)

#: Command lines that replace their own files, by the command and its option or argument position.
REPLACING = {
    "chaos run --report": (
        f"{_RUN} --report out",
        f"{_RUN} b.yaml --report out",
        f"{_RUN} --seeds 1..2 --jobs 1 --report out",
    ),
    "chaos run --junit": (f"{_RUN} --junit out/junit.txt",),
    "chaos compare --report": ("chaos compare a.yaml b.yaml --seeds 1..2 --jobs 1 --report out",),
    "chaos random --report": ("chaos random lab.yaml --for 1m --every 30s --report out",),
    "chaos survey --report": (
        f"{_SURVEY} --report out",
        f"{_SURVEY} --compare lab.yaml --report out",
        "chaos survey --now lab --quick --jobs 1 --report out",
    ),
    "chaos survey --junit": (f"{_SURVEY} --junit out/junit.xml",),
    "validate --junit": ("validate lab.yaml --junit out/junit.xml",),
    "study --report": (
        "study lab.yaml --jobs 1 --report out",
        "study lab.yaml --lose host:any --report out",
        f"study lab.yaml {_QUESTIONS} --grow 3%/month --report out",
        "study lab.yaml --into lab.yaml --report out",
    ),
    "observe write 1": ("observe write out lab.yaml",),
    "net capture --write": ("net capture app --for 1s --write out/app.pcapng",),
    "--install-completion": ("--install-completion fish",),
}

#: Command lines that replace nothing, not even their own files.
CREATING = {
    "sim --out": "sim lab.yaml --for 20s --out out",
    "replay --out": "replay record --until 5s --then vrm_crash --jobs 1 --out out",
    "chaos random --out": "chaos random lab.yaml --for 1m --every 30s --dry-run --out out/r.yaml",
    "console --to": "console lab --to out/page.html",
    "collect --out": "collect --out out/bundle",
    "state export 1": "state export out/now.json",
    "vm export 2": "vm export app out/app.vm",
    "example 2": "example demo out",
    "traces 1": "traces out --count 2",
    "import 2": "import traces out/estate.yaml",
}

_DATACENTER = {
    "datacenter": "lab",
    "platform": "none",
    "hosts": [{"name": "h{}", "count": 2, "cores": 8, "mhz": 2000, "memory": "64GiB"}],
    "networks": {"switches": [{"name": "dvs"}]},
    "vms": [{"name": "app", "vcpus": 1, "memory": "1GiB", "boot": "1s"}],
    "client_environment": {"PGPASSWORD": SECRET},
}
_EXPERIMENT = {
    "question": "Up?",
    "datacenter": "lab.yaml",
    "settle": "1s",
    "duration": "5s",
    "faults": [{"kind": "host_crash", "at": "1s", "targets": "h2"}],
}


@contextmanager
def workspace(folder: Path) -> Iterator[None]:
    """Work in ``folder``, which gets the inputs of all commands, and launch the datacenter."""
    variables = {"FUSION_HOME": str(folder / "home"), "XDG_CONFIG_HOME": str(folder / "out")}
    with chdir(folder), mock.patch.dict(os.environ, variables), socket.socket() as held:
        held.bind(("127.0.0.1", 0))  # receivers point at a port that nothing listens on
        server = f"127.0.0.1:{held.getsockname()[1]}"
        alarms = {
            "webhooks": [f"http://{server}/{SECRET}?token={SECRET}"],
            "syslog": [f"tcp://:{SECRET}@{server}"],
        }
        Path("lab.yaml").write_text(json.dumps(_DATACENTER | {"alarms": alarms}))
        for name in ("a.yaml", "b.yaml"):
            Path(name).write_text(json.dumps(_EXPERIMENT))
        try:
            for line in (
                "traces traces --count 2",
                "sim lab.yaml --for 20s --out record",
                "up lab.yaml --world simulated --detach",
            ):
                done = run_command(*line.split())
                assert done.code == 0, done.err
            yield
        finally:
            run_command("down", "--if-running")


def written(folder: str = "out") -> list[Path]:
    """Return the files below ``folder``, without their checksums."""
    return sorted(file for file in Path(folder).rglob("[!.]*") if file.is_file())
