"""The Network view and the panels show blocked ports, out-of-sync hosts and the use of uplinks."""

from __future__ import annotations

from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter

pytestmark = needs_chromium


def stub_of(live: LiveDatacenter) -> NetworksStub:
    return NetworksStub(live.world.network("operator").channel(VRM))


async def list_ports(live: LiveDatacenter) -> list[pb.PortStatus]:
    return list((await stub_of(live).ListPorts(pb.ListPortsRequest())).ports)


def close_group(live: LiveDatacenter, name: str) -> None:
    request = pb.PutPortGroupRequest(port_group=pb.PortGroup(name=name, down=True), replace=True)
    request.mask.paths.append("down")

    async def send() -> None:
        await stub_of(live).PutPortGroup(request)

    live.simulate(lambda: live.world.run(send()))


def test_a_host_that_missed_a_change_is_out_of_sync(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "network")
    page.shows("Port group")
    ports = live.simulate(lambda: live.world.run(list_ports(live)))
    stale = ports[0]
    other = next(it for it in ports if it.host != stale.host and it.port.group == "front")
    live.fail(
        FaultKind.PARTITION, stale.host, parameters=LinkCut(peers=(VRM,), planes=("management",))
    )
    live.wait(1)
    close_group(live, "front")
    live.wait(20)

    page.shows(f"{stale.host} is out of sync", ".out-of-sync")
    page.show(f"network?from=client&to={stale.vm}&port=80")
    page.shows(f"A client can reach {stale.vm}")
    page.shows(f"the older configuration of {stale.host}")
    page.show(f"network?from=client&to={other.vm}&port=80")
    page.shows(f"Dropped at {other.vm}: its port group is closed.")
    page.show(f"map?vm={other.vm}")
    page.shows("down (port group)", "aside")
    page.show(f"map?vm={stale.vm}")
    page.shows("host out of sync", "aside")
    page.lacks("down (port group)", "aside")

    live.wait(50)
    page.lacks("out of sync")
    page.shows("down (port group)", "aside")


def test_uplink_bars_are_shares_of_the_link(page: Page, live: LiveDatacenter) -> None:
    live.wait(10)
    page.open(live.url, "network")
    page.shows("kbit/s", ".uplinks")

    widths = page.value(
        '[...document.querySelectorAll(".uplinks .meter i")].map((i) => parseFloat(i.style.width))'
    )
    assert 0 < max(widths) < 1


def test_all_listed_traces_follow_the_network(page: Page, live: LiveDatacenter) -> None:
    first, second, *_ = live.simulate(lambda: live.world.run(list_ports(live)))
    page.open(live.url, f"network?from=client&to={first.port.addresses[0]}&port=80")
    page.shows(f"A client can reach {first.port.addresses[0]}")
    page.show(f"network?from=client&to={second.vm}&port=81")
    page.shows(f"reach {second.vm} on port 81")
    live.fail(FaultKind.HOST_CRASH, first.host)
    live.wait(1)

    page.until(
        "a cross on the earlier trace",
        "[...document.querySelectorAll('.questions button:has(.bad)')]"
        f".some((it) => it.textContent.includes('{first.port.addresses[0]}'))",
    )
