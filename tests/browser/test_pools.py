"""The condition of a pool in the console."""

from cluster.files.datacenter.loader import NO_FILE, load
from fusion.chaos.faults.kinds import FaultKind
from tests.browser.browser import needs_chromium
from tests.browser.simulated import launched
from tests.support.storage.pools import pool_file

pytestmark = needs_chromium


def test_a_blocked_pool_has_its_missing_hosts_and_its_rebuild(page):
    file = pool_file(5, used="15GiB", rebuild_after="10s")
    with launched(load(NO_FILE, replaced=file)) as live:
        page.open(live.url, "storage")
        page.shows("healthy", ".store")
        live.fail(FaultKind.HOST_CRASH, "h4", "h5", lasts_s=600.0)
        live.wait(25)
        page.shows("tank is blocked, rebuilding", ".say")
        page.shows("h4, h5 are missing", ".store")
        page.show("")
        page.shows("Now: pool tank blocked")
        page.show("storage")
        live.wait(25)
        page.shows("tank is degraded, rebuilding", ".say")
        live.wait(45)
        page.shows("healthy", ".store")
        page.leave()


def test_failures_begin_with_what_is_down_at_the_second_shown(page):
    top = {"platform": "proxmox", "services": [{"name": "shop", "needs": [{"any": "on-*"}]}]}
    with launched(load(NO_FILE, replaced=pool_file(5, top=top)), for_s=20) as live:
        for host in ("h1", "h2"):
            live.fail(FaultKind.HOST_CRASH, host, lasts_s=600.0)
            live.wait(45)
        page.open(live.url, "failures")
        page.shows("Proxmox VE", "header")
        page.shows("shop has been down for", ".say")
        page.shows("End: should recover by itself once the fault is over, in about 9m", ".account")
        page.shows("pool tank blocked", ".causes")
        page.show("failures?at=60")
        page.shows("on-h1 has been down for", ".say")
        page.shows("Now: fencing of h1 (storage.lease), about 1m2", ".account")
        page.lacks("blocked", "main")
        page.leave()
