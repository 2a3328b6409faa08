"""Several hosts in one process, each with its own power switch and failures."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.live.actors.power import LivePower
from cluster.live.network.network import LiveNetwork
from tests.support.launches.live_launch import Launched, becomes, brought_up, datacenter_file, power

pytestmark = [pytest.mark.live, pytest.mark.sample]


@pytest.fixture(scope="module")
def packed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launched]:
    """Yield four hosts in two processes, of which the last takes 3 s to boot."""
    folder = tmp_path_factory.mktemp("packed")
    file = Path(datacenter_file(folder, "packed", "hosts_per_actor: 2", hosts=4))
    slow = "  - {name: cna-04, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB, boot: 3s}\nvms:"
    text = file.read_text(encoding="utf-8").replace("count: 4", "count: 3", 1)
    file.write_text(text.replace("vms:", slow, 1), encoding="utf-8")
    with brought_up(folder, str(file)) as launched:
        yield launched


def test_hosts_share_processes_and_addresses(packed: Launched) -> None:
    assert packed.host_states() == ["normal"] * 4
    addresses = packed.state.addresses
    assert addresses["cna-01"] == addresses["cna-02"] == addresses["chassis-0"]
    assert addresses["cna-03"] == addresses["cna-04"] == addresses["chassis-1"]
    pids = [host.pid for host in packed.hosts().values()]
    assert pids == [packed.pid_of("chassis-0")] * 2 + [packed.pid_of("chassis-1")] * 2


def test_one_host_loses_power_and_its_neighbour_does_not_notice(packed: Launched) -> None:
    before = packed.pid_of("chassis-0")
    assert power(packed, lambda bmc: bmc.off("cna-01")) == 1
    becomes(packed.host_states, ["faulty", "normal", "normal", "normal"])
    assert power(packed, lambda bmc: bmc.on("cna-01")) == 2
    becomes(packed.host_states, ["normal"] * 4)
    assert power(packed, lambda bmc: bmc.reset("cna-02")) == 2
    becomes(lambda: [host.incarnation for host in packed.hosts().values()], [2, 2, 1, 1])
    assert packed.pid_of("chassis-0") == before


def test_a_killed_process_takes_its_hosts_and_they_can_be_switched_on_again(
    packed: Launched,
) -> None:
    os.kill(packed.pid_of("chassis-1"), signal.SIGKILL)
    becomes(packed.host_states, ["normal", "normal", "faulty", "faulty"])
    assert power(packed, lambda bmc: bmc.on("cna-03")) == 2
    becomes(packed.host_states, ["normal", "normal", "normal", "faulty"])
    assert power(packed, lambda bmc: bmc.on("cna-04")) == 2
    becomes(packed.host_states, ["normal"] * 4)


def test_a_host_that_its_process_switched_off_can_be_switched_on_again(packed: Launched) -> None:
    """A crash may be reported by the process itself, without notice to the launcher."""

    async def crash() -> int:
        network = LiveNetwork(packed.state.addresses.__getitem__)
        try:
            return await LivePower(network, "chassis-1").off("cna-04")
        finally:
            await network.close()

    last = asyncio.run(crash())
    becomes(packed.host_states, ["normal", "normal", "normal", "faulty"])
    assert power(packed, lambda bmc: bmc.on("cna-04")) == last + 1
    becomes(packed.host_states, ["normal"] * 4)
    assert power(packed, lambda bmc: bmc.on("cna-04")) == last + 1  # still the same incarnation


def test_a_host_boots_for_its_time_after_a_reboot(packed: Launched) -> None:
    (task,) = packed.told("host", "reboot", "cna-04", "--force")["tasks"]
    assert task["ended_s"] - task["started_s"] >= 3.0
    becomes(packed.host_states, ["normal"] * 4)
