"""Tour of hosts, clusters, health, alarms and DRS. ``FILE`` has one VRM and one site."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from cluster import Datacenter
from fusion.errors import FusionError, Refused
from tests.support.monitoring.alarm_receivers import web_server


def tour(dc: Datacenter) -> list[object]:
    return [*_hosts(dc), *_health(dc), *_alarms(dc), *_balancing(dc), *_more(dc), *_lacking(dc)]


def _more(dc: Datacenter) -> list[object]:
    host = dc.hosts.add("cna-4", like="cna-1", cores=6)
    seen: list[object] = [host.state, host.details().cores_per_socket]
    seen += [dc.hosts.roll_maintenance(host, dry_run=True).passed]
    seen += [dc.hosts.roll_maintenance(host).status, dc.hosts.rolls()[-1].remaining]
    return [*seen, host.enter_maintenance().status, host.remove().status, host in dc.hosts]


def _hosts(dc: Datacenter) -> list[object]:
    host = dc.hosts["cna-3"]
    cluster = dc.clusters[host.cluster]
    seen: list[object] = [host.details().cores_per_socket, host.gpus(), dc.hosts.gpus()]
    seen += [cluster.to_dict()["hosts"], [row["vms_up"] for row in dc.clusters.to_dicts()]]
    seen += [cluster.ha, host.memory().host, host.numa().host, host.cpu().host]
    seen += [host.black_box(last="5s").boxes[0].host, cluster.details().host_names]
    seen += [host in cluster.members, host.enter_maintenance().status, host.state, host.vms]
    seen += [host.exit_maintenance().status, host.off(migrate=True).status, host.state]
    return [*seen, host.on().status, host.reboot(migrate=True).status, host.state]


def _health(dc: Datacenter) -> list[object]:
    dc.wait_until(lambda: dc.services["shop"].state == "up")
    dc.wait_until(lambda: all(client.answered for client in dc.clients))
    last = dc.events.last(1)[0]
    followed = [event.number > last.number for event in dc.events.follow("200ms")]
    return [
        [host.name for host in dc.status().hosts],
        [client.lost_durable for client in dc.clients.verify()],
        all(followed),
        all(event.kind.startswith("host.") for event in dc.events.matching("host.*")),
        all(each.vm_name for each in dc.failovers),
        len(dc.guest_clusters),
    ]


def _alarms(dc: Datacenter) -> list[object]:
    name = "cluster.memory-usage"
    before = dc.alarms.threshold(name)
    with web_server() as server, dc.alarms.forward(webhook=server.url) as forwarding:
        changed = dc.alarms.threshold(name, critical=99.5).critical_percent
    dc.alarms.threshold(name, critical=before.critical_percent or "none")
    dc.alarms.acknowledge(all=True)
    dc.alarms.clear(all=True)
    return [
        changed,
        before in dc.alarms.thresholds,
        forwarding.problems,
        dc.alarms.select(name="x"),
    ]


def _balancing(dc: Datacenter) -> list[object]:
    [before] = dc.drs.show()
    seen: list[object] = [dc.drs.set(before.cluster, automation="manual").drs.automation]
    rule = dc.drs.rules.add("licence", vms="web-*", should_not_run_on=dc.hosts["cna-3"])
    rule.disable()
    seen += [rule.enabled, [each.cluster for each in dc.drs.run().clusters]]
    dc.drs.apply(all=True)
    seen += [dc.drs.recommendations(), all(each.ended_s for each in dc.drs.history())]
    rule.enable()
    seen += [rule.enabled, rule.kind]
    rule.remove()
    dc.drs.set(before.cluster, automation=before.drs.automation)
    return [*seen, len(dc.drs.rules)]


def _lacking(dc: Datacenter) -> list[object]:
    orders: list[Callable[[], object]] = [
        dc.vrm.status,
        dc.vrm.switch,
        dc.sites.unpair,
        lambda: dc.sites.pair(dc.name),
        lambda: dc.sites.protect("shop", "web-*"),
    ]
    seen: list[object] = [dc.sites.status().to_dict(), len(dc.sites.groups), len(dc.sites)]
    with suppress(Refused):  # only a launch has these addresses from the start
        assert dc.hosts["cna-1"].libvirt().host == "cna-1"
    for order in orders:
        try:
            seen.append(order())
        except FusionError as refusal:
            seen.append(type(refusal).__name__)
    return seen
