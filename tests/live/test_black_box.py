"""Black boxes of live hosts that hang and crash, with and without the VRM and their files."""

from __future__ import annotations

import os
import shutil
import signal
from pathlib import Path

import pytest

from cluster.live.timing.shared_clock import clock_of
from cluster.telemetry.black_boxes.run_folder import FOLDER
from tests.support.launches.live_launch import brought_up, eventually, power

pytestmark = pytest.mark.live

FILE = """
datacenter: boxes
heartbeat: {interval: 1s, misses: 3}
storage: {lease: 6s, renewal: 2s}
hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}
vms:
  - {name: "web-{:02d}", count: 6, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s}
"""


def test_boxes_outlive_a_hang_a_crash_the_vrm_and_their_machine(tmp_path):
    (tmp_path / "boxes.yaml").write_text(FILE, encoding="utf-8")
    with brought_up(tmp_path, str(tmp_path / "boxes.yaml")) as up:
        now = clock_of(up.state).now

        def shown(host, *options):
            return up.told("host", "black-box", host, *options)

        def box(host, *options):
            return shown(host, *options)["boxes"][-1]

        def has_running_vms():
            vms = box("cna-03", "--source", "array")["rows"][-1]["vms"]
            return [vm["state"] for vm in vms] == ["running"] * 2

        eventually("a renewal", lambda: box("cna-03")["rows"][-1]["array_ages_s"]["san-1"])
        eventually("a renewal with both VMs", has_running_vms)
        os.kill(up.pid_of("cna-02"), signal.SIGSTOP)
        stopped_s = now()
        try:
            power(up, lambda control: control.off("cna-03"))  # as ``host crash`` does
            crashed_s = now()
            eventually("the hang is noticed", lambda: up.host_states()[1] != "normal")
        finally:
            woken_s = now()
            os.kill(up.pid_of("cna-02"), signal.SIGCONT)
        hangs = eventually("the hang is recorded", lambda: box("cna-02")["hangs"])
        assert any(one["from_s"] <= stopped_s and woken_s <= one["until_s"] for one in hangs)

        eventually("the verdict", lambda: box("cna-03")["loss"], every_s=0.5)
        eventually("the copy is stored", lambda: box("cna-03", "--source", "vrm")["rows"])
        file, stored = box("cna-03"), box("cna-03", "--source", "vrm")
        print(
            f"crash at {crashed_s:.2f} s: file {file['until_s']:.2f}, VRM {stored['until_s']:.2f}"
        )
        print(f"hang from {stopped_s:.2f} s to {woken_s:.2f} s: {hangs}")
        assert file["source"] == "file" and stored["until_s"] <= crashed_s
        assert len(file["loss"]["failovers"]) == len(file["rows"][-1]["vms"]) == 2
        assert stored["rows"][-1]["vms"][0]["epoch"] == file["rows"][-1]["vms"][0]["epoch"]
        assert "failovers: " in up.fusion("host", "black-box", "cna-03").stdout

        os.kill(up.pid_of("vrm"), signal.SIGSTOP)
        try:
            without_vrm = shown("cna-03")
            shutil.rmtree(Path(up.state.folder) / FOLDER)
            from_array = box("cna-03", "--source", "array")
        finally:
            os.kill(up.pid_of("vrm"), signal.SIGCONT)
        assert without_vrm["boxes"] == [file]
        assert without_vrm["missing"] == [
            "the VRM is not responding",
            "host cna-03 is not responding",
        ]
        assert from_array["rows"] == stored["rows"]
