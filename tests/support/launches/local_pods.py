"""Containers of the Helm chart as processes of this machine, on loopback and without Kubernetes."""

from __future__ import annotations

import base64
import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil

from cluster.system.processes import listed
from tests.helm.chart import Manifest, container, named, pod_templates
from tests.support.launches.live_launch import eventually, free_address
from tests.support.ray_heads import check_head_home

POD_IP = "127.0.0.1"

STARTED = "Ray runtime started."

#: Command `ray` whose `start` joins a cluster on loopback too; all other parts of Ray read the
#: variable that keeps them there.
RAY_COMMAND = """\
#!{python}
import sys
from types import SimpleNamespace
from ray.scripts import scripts
known = vars(scripts.ray_constants)
scripts.ray_constants = SimpleNamespace(**{{**known, "ENABLE_RAY_CLUSTER": True}})
sys.exit(scripts.main())
"""


class LocalPods:
    """Runs the commands of containers, with their arguments, variables and mounted files.

    All pods share one address here, so ports and names of pods are replaced: ``replaced`` has the
    new text for each. Everything else is as in the manifests.
    """

    def __init__(self, folder: Path, manifests: list[Manifest], replaced: dict[str, str]) -> None:
        self._folder = folder
        self._manifests = manifests
        self._templates = pod_templates(manifests)
        self._replaced = replaced
        self._started: list[subprocess.Popen[bytes]] = []
        ray = folder / "bin" / "ray"
        ray.parent.mkdir()
        ray.write_text(RAY_COMMAND.format(python=sys.executable), encoding="utf-8")
        ray.chmod(0o700)

    def start(self, pod: str, name: str, **changed: str) -> subprocess.Popen[bytes]:
        """Start a container; ``changed`` has other values for some of its options."""
        one = container(self._templates[pod], name)
        places = self._mounted(pod, one)
        words = [self._local(word, places) for word in [*one["command"], *one.get("args", ())]]
        for option, value in changed.items():
            flag = f"--{option.replace('_', '-')}="
            (place,) = [place for place, word in enumerate(words) if word.startswith(flag)]
            words[place] = f"{flag}{value}"
        variables = self._environment(one, places)
        if "--head" in words:
            check_head_home(variables)
        with (self._folder / f"{pod}-{name}.log").open("ab") as log:
            process = subprocess.Popen(
                words,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                cwd=self._folder,
                env=variables,
            )
        self._started.append(process)
        return process

    def start_ray(self, pod: str, **changed: str) -> None:
        """Start the Ray node of a pod; again where it ends, as Kubernetes does.

        Ray gives up on nodes of a busy machine after 30 s.
        """
        for _ in range(3):
            log = self._folder / f"{pod}-ray.log"
            begun = len(self.log(pod, "ray")) if log.exists() else 0
            process = self.start(pod, "ray", **changed)
            eventually(
                f"a Ray node in {pod}, or its end",
                lambda: STARTED in self.log(pod, "ray")[begun:] or process.poll() is not None,  # noqa: B023
            )
            if process.poll() is None:
                return
        raise AssertionError(self.log(pod, "ray"))

    def is_ready(self, pod: str, name: str) -> bool:
        """Run the startup probe of a container."""
        one = container(self._templates[pod], name)
        places = self._mounted(pod, one)
        words = [self._local(word, places) for word in one["startupProbe"]["exec"]["command"]]
        probe = subprocess.run(
            words, env=self._environment(one, places), capture_output=True, check=False
        )
        return probe.returncode == 0

    def log(self, pod: str, name: str) -> str:
        return (self._folder / f"{pod}-{name}.log").read_text(encoding="utf-8", errors="replace")

    def kill(self, process: subprocess.Popen[bytes]) -> None:
        """End a container as its runtime does: all its processes at once."""
        with suppress(psutil.NoSuchProcess):
            first = psutil.Process(process.pid)
            for one in (first, *first.children(recursive=True)):
                with suppress(psutil.NoSuchProcess):  # it has ended since the listing
                    one.kill()
        process.wait()

    def close(self) -> None:
        """End everything that was started here, with Ray's processes."""
        for process in reversed(self._started):
            if process.poll() is None:
                self.kill(process)
        left = [one for one in listed() if str(self._folder) in one.command]
        for one in left:
            os.kill(one.pid, signal.SIGKILL)
        eventually(
            "the end of all containers",
            lambda: not [one for one in listed() if str(self._folder) in one.command],
        )

    def _mounted(self, pod: str, one: Manifest) -> dict[str, str]:
        """Write the files of a container; return the local folder of each mount path."""
        volumes = {each["name"]: each for each in self._templates[pod]["spec"]["volumes"]}
        places = {}
        for mount in one["volumeMounts"]:
            volume = volumes[mount["name"]]
            if "subPath" in mount:  # one file, in a folder that was mounted before
                file = Path(self._local(mount["mountPath"], places))
                assert file.is_relative_to(self._folder)
                file.write_bytes(self._files(volume)[mount["subPath"]])
                continue
            folder = self._folder / "volumes" / mount["name"]
            folder.mkdir(parents=True, exist_ok=True)
            for name, data in self._files(volume).items():
                (folder / name).write_bytes(data)
            places[mount["mountPath"]] = str(folder)
        return places

    def _files(self, volume: Manifest) -> dict[str, bytes]:
        if "configMap" in volume:
            data = named(self._manifests, "ConfigMap", volume["configMap"]["name"])["data"]
            return {name: text.encode() for name, text in data.items()}
        if "secret" in volume:
            data = named(self._manifests, "Secret", volume["secret"]["secretName"])["data"]
            return {name: base64.b64decode(text) for name, text in data.items()}
        return {}

    def _environment(self, one: Manifest, places: dict[str, str]) -> dict[str, str]:
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("RAY_")}
        own = {each["name"]: self._local(each.get("value", POD_IP), places) for each in one["env"]}
        return {
            **inherited,
            **own,
            "PATH": f"{self._folder}/bin:{Path(sys.executable).parent}:{inherited['PATH']}",
            "RAY_TMPDIR": str(self._folder),
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # keeps Ray on loopback
        }

    def _local(self, word: str, places: dict[str, str]) -> str:
        word = word.replace("$(POD_IP)", POD_IP)
        for old, new in self._replaced.items():
            word = word.replace(old, new)
        for path, folder in places.items():
            if word == path or word.startswith(f"{path}/"):
                return folder + word.removeprefix(path)
        return word


def port_of(address: str) -> str:
    return address.rpartition(":")[2]


def free_ports(*options: str) -> dict[str, Any]:
    """Return a free port for each of ``options``."""
    return {option: port_of(free_address()) for option in options}
