"""Views of balance, network, storage and alarms in a running datacenter."""

from __future__ import annotations

from cluster.rpc.v1 import network_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter

pytestmark = needs_chromium


def test_proposals_are_carried_out_with_consent(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "balance")
    page.shows("1 host is overloaded.")
    page.click("Run DRS now")
    page.shows("Done", ".orders")
    live.wait(4)
    page.shows("for your approval", ".say")
    page.shows("cna-01 is overloaded", "aside")
    page.run("[...document.querySelectorAll('aside .button.main')][0].click()")
    live.wait(60)
    page.shows("No hosts are overloaded any more.")
    page.shows("cna-01 was overloaded", "aside")


def ask(page: Page, source: str, destination: str, port: int) -> None:
    page.run(
        """const form = document.querySelector("form.ask");
        [form.source.value, form.destination.value, form.port.value] = arguments;
        form.requestSubmit();""",
        *(source, destination, str(port)),
    )


def test_the_page_asks_for_the_way_of_any_packet(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "network")
    page.shows("can reach", ".say")
    ask(page, "web-02", "db-03", 5432)
    page.shows("web-02 can reach db-03 on port 5432.")
    ask(page, "a client", "db-03", 5432)
    page.shows("A client cannot reach db-03 on port 5432. Dropped at db-03")
    page.until("the question in the address", "location.hash.includes('to=db-03')")
    page.expected.append("/orders")
    ask(page, "nobody", "db-03", 5432)
    page.shows("Port or VM 'nobody' not found.")


def test_a_closed_port_and_a_lost_uplink_are_found(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "network")

    async def close() -> None:
        channel = live.world.network("operator").channel(VRM)
        request = network_pb2.SetPortRequest(name="web-03", down=True)
        await NetworksStub(channel).SetPort(request, timeout=2.0)

    live.simulate(lambda: live.world.run(close()))
    live.fail(FaultKind.UPLINK_DOWN, "cna-02.eth0")
    live.wait(15)
    page.shows("A client cannot reach web-03 on port 80.")
    page.shows("1 uplink is down", "aside")


def test_storage_tells_what_is_nearly_full_and_what_is_silent(
    page: Page, live: LiveDatacenter
) -> None:
    page.open(live.url, "storage")
    page.shows("All datastores have enough free space.")
    live.fail(FaultKind.FULL_DATASTORE, "bronze", parameters=DatastoreFill(percent=93.0))
    live.wait(8)
    page.shows("bronze is nearly full")
    page.shows("batch-01", "aside")
    live.simulate(lambda: live.world.kill_array("san-1"))
    live.wait(8)
    page.shows("Array san-1 is not responding.")


def test_somebody_takes_care_of_an_alarm(page: Page, live: LiveDatacenter) -> None:
    page.open(live.url, "alarms")
    page.shows("No active alarms.")
    live.fail(FaultKind.HOST_CRASH, "cna-03", "cna-04", lasts_s=30.0)
    live.wait(12)
    page.shows("2 hosts are dead")
    page.click("Acknowledge")
    page.shows("Done", ".orders")
    live.wait(2)
    page.shows("All active alarms are acknowledged.")
    live.wait(40)
    page.shows("Cleared")
