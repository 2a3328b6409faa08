"""Current and past metrics of clusters, hosts and VMs, and the time of the datacenter."""

from __future__ import annotations

import math
from datetime import UTC
from typing import NamedTuple

from cluster.frontends.http.errors import invalid, not_found
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.measurements import KINDS, SAME, UNITS, Reading, read_some
from cluster.frontends.rest.recorder import recorder_of
from cluster.frontends.rest.routing import SITE, Routes
from cluster.rpc.v1 import vrm_pb2

routes = Routes()

#: Spans of means that FusionCompute offers, in seconds.
INTERVALS = 60, 300, 1800, 3600, 86_400, 604_800, 2_592_000, 31_536_000

#: Values in one answer, so that no request keeps the server busy for long.
MOST_VALUES = 100_000


ALL_HOSTS = vrm_pb2.ListHostsQuery()


class Wanted(NamedTuple):
    """Object in a request, with its URN as the client wrote it."""

    kind: str
    identity: str
    urn: str


@routes.query(f"{SITE}/monitors/objectmetric-realtimedata")
async def get_current_metrics(call: Call) -> Json:
    """Return the present value of each metric in the request, which is empty if it has none.

    Clients read the values by their places.
    """
    asked = [(_object(call, each), each.texts("metricId")) for each in call.body_objects]
    readings = await _read(call, [wanted for wanted, _ in asked])
    items = []
    for wanted, metrics in asked:
        reading = readings[wanted.kind, wanted.identity]
        known = [(metric, reading.values.get(SAME.get(metric, metric))) for metric in metrics]
        items.append(
            {
                "urn": wanted.urn,
                "objectName": reading.name,
                "value": [
                    {
                        "metricId": metric,
                        "metricValue": "" if value is None else f"{value:.2f}",
                        "unit": _unit(metric),
                    }
                    for metric, value in known
                ],
            }
        )
    return {"total": len(items), "result": None, "items": items}


@routes.query(f"{SITE}/monitors/objectmetric-curvedata")
async def get_past_metrics(call: Call) -> Json:
    """Return means of the past. Times without a measurement are left out: clients fail there."""
    asked = [(_object(call, each), each) for each in call.body_objects]
    spans = [_span(each) for _, each in asked]
    if sum(map(len, spans)) > MOST_VALUES:
        raise invalid(
            f"more than {MOST_VALUES} values; request a shorter time range or a longer interval"
        )
    recorder = recorder_of(call.context)
    await recorder.sample()
    readings = await _read(call, [wanted for wanted, _ in asked])
    launch_s = _epoch_s(call)
    items = []
    for (wanted, each), times in zip(asked, spans, strict=True):
        metric = each.text("metricId") or ""
        means = recorder.history.means(
            wanted.kind,
            wanted.identity,
            SAME.get(metric, metric),
            [time - launch_s for time in times],
            times.step,
        )
        items.append(
            {
                "urn": wanted.urn,
                "objectName": readings[wanted.kind, wanted.identity].name,
                "metricId": metric,
                "metricName": metric,
                "unit": _unit(metric),
                "metricValue": [
                    {"time": str(time), "value": f"{mean:.2f}"}
                    for time, mean in zip(times, means, strict=True)
                    if mean is not None
                ],
            }
        )
    return {"total": len(items), "result": None, "items": items}


@routes.query(f"{SITE}/monitors/TopoStatistic/objectmetric-curvedata")
async def get_top_hosts(call: Call) -> Json:
    """Return the hosts with the highest means of a metric, or with ``btop`` the lowest."""
    recorder, launch_s = recorder_of(call.context), _epoch_s(call)
    await recorder.sample()
    hosts = [each.spec.name for each in (await call.ask(call.vrm.ListHosts, ALL_HOSTS)).hosts]
    items = []
    for each in call.body_objects:
        metric, span, count = each.text("metricId") or "", _span(each), each.integer("topN") or 10
        if len(span) > MOST_VALUES // max(len(hosts), 1) or count < 1:
            raise invalid("topN, interval: ask for fewer values")
        starts_s = [time - launch_s for time in span]
        means = {}
        for host in hosts:
            name = SAME.get(metric, metric)
            found = recorder.history.means("hosts", host, name, starts_s, span.step)
            known = [value for value in found if value is not None]
            if known:
                means[host] = sum(known) / len(known)
        lowest = (each.text("topType") or "").lower() == "btop"
        chosen = sorted(means, key=lambda host: means[host], reverse=not lowest)[:count]
        chosen.sort(key=lambda host: means[host], reverse=_falls(each))
        items.append(
            {
                "urn": each.text("urn") or call.urns.site,
                "objectName": call.context.settings.datacenter,
                "objectType": each.text("objectType") or "hosts",
                "metricId": metric,
                "metricName": metric,
                "unit": _unit(metric),
                "metricValue": [{"name": host, "value": f"{means[host]:.2f}"} for host in chosen],
                "result": "0",
            }
        )
    return {"total": len(items), "result": "0", "items": items}


def _falls(each: Fields) -> bool:
    return (each.text("topOrder") or "desc").lower() != "asc"


@routes.get(f"{SITE}/monitors/getSysCurrentTime")
async def get_time(call: Call) -> Json:
    """Return the emulated time. The datacenter has no time zone, so that it is also UTC."""
    now_s = await recorder_of(call.context).now_s()
    return {
        "result": None,
        "currentUtcTime": str(round(1000 * (_epoch_s(call) + now_s))),
        "zoneOffset": 0,
        "dstOffset": 0,
        "currentLocalTime": call.date(now_s),
    }


def _object(call: Call, each: Fields) -> Wanted:
    urn = each.text("urn")
    if urn is None:
        raise invalid("urn: expected a cluster, host, VM or datastore URN")
    kind, *rest = call.urns.parts(urn) or ("",)
    if kind not in KINDS or len(rest) != 1:
        raise not_found(f"{urn} is not a cluster, host, VM or datastore")
    return Wanted(kind, rest[0], urn)


async def _read(call: Call, asked: list[Wanted]) -> dict[tuple[str, str], Reading]:
    """Return the readings of the objects in a request. Raises an error if one does not exist."""
    found: dict[tuple[str, str], Reading] = {}
    for kind in KINDS:
        identities = {each.identity for each in asked if each.kind == kind}
        for template in [each for each in identities if each.startswith("i-F")]:
            identities.remove(template)
            found[kind, template] = Reading(kind, template, "", {})  # clients list them as VMs
        for reading in await read_some(call, kind, sorted(identities)):
            found[kind, reading.identity] = reading
    for each in asked:
        if (each.kind, each.identity) not in found:
            raise not_found(f"object {each.urn!r} not found")
    return found


def _unit(metric: str) -> str:
    return UNITS.get(SAME.get(metric, metric), "")


def _span(each: Fields) -> range:
    """Return the starts of the means that a client requests, in seconds since 1970."""
    interval, start, end = (each.number(name) for name in ("interval", "startTime", "endTime"))
    if interval not in INTERVALS:
        raise invalid(f"interval: expected one of {', '.join(map(str, INTERVALS))}")
    if start is None or end is None or not 0 <= start <= end < 1 << 40:
        raise invalid("startTime and endTime: expected seconds since 1970, with the start first")
    step = int(interval)
    return range(math.ceil(start / step) * step, math.ceil(end), step)


def _epoch_s(call: Call) -> float:
    """Return the start of the emulated time, in seconds since 1970."""
    return call.context.settings.starts_at.replace(tzinfo=UTC).timestamp()
