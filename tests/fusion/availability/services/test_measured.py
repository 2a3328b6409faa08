"""Outages of services, from the requests of a run in which several things fail at once."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.availability.services.clients import with_service_clients
from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec
from fusion.chaos.experiment.evidence import ClientResult, Run, TrafficResult
from fusion.chaos.experiment.service_outages import service_outcomes, service_results
from fusion.networks.traffic.specification import RequestSpec, Traffic
from fusion.spec import ClientSpec
from tests.support.small_worlds import small_datacenter

LASTS_S = 100.0
APPS = ("app-1", "app-2")
DB = ServiceGroup(GroupKind.ANY, "db", ("db",), over="sql")
SHOP = ServiceSpec("shop", (ServiceGroup(GroupKind.ANY, "app-*", APPS), DB))
DATACENTER = replace(
    small_datacenter(),
    services=(SHOP,),
    clients=with_service_clients((), (SHOP,)),
    traffic=Traffic(tuple(RequestSpec("sql", app, "db", 5432) for app in APPS)),
)

Gap = tuple[float, float]


def client(name: str, vm: str, *gaps: Gap, **more: object) -> ClientResult:
    result = ClientResult(name, vm, 200, 150, 30.0, gaps, (), 0, 0)
    return replace(result, **more)


def run(clients: dict[str, Gap], pairs: dict[str, Gap]) -> Run:
    """Return a run in which VMs had no answers for a time, or ``pairs`` from the database."""
    vms = (*APPS, "db")
    return Run(
        (),
        {},
        clients=tuple(client(f"service:{vm}", vm, *_given(clients, vm)) for vm in vms),
        traffic=tuple(
            TrafficResult("sql", app, "db", 100, 80, 20.0, _given(pairs, app)) for app in APPS
        ),
    )


def _given(gaps: dict[str, Gap], name: str) -> tuple[Gap, ...]:
    return (gaps[name],) if name in gaps else ()


def lost_s(found: Run) -> float:
    [shop] = service_results(found, DATACENTER, LASTS_S)
    assert shop.unknown == ""
    return shop.lost_s


@pytest.mark.parametrize(
    ("clients", "pairs", "expected_s"),
    [
        ({}, {"app-1": (19.0, 40.0)}, 0.0),  # the other one is answered
        ({}, {"app-1": (19.0, 40.0), "app-2": (24.0, 45.0)}, 15.0),
        # A sender without power has no gap of its own, and does not hide that of the other one.
        ({"app-1": (9.5, 60.0)}, {"app-2": (24.0, 45.0)}, 20.0),
        # It returns before the database does, and has no answer from then on.
        ({"app-1": (9.5, 30.0)}, {"app-1": (30.4, 45.0), "app-2": (24.0, 45.0)}, 20.0),
        # Nobody asks the database: it counts as down only if its client says so.
        ({"app-1": (9.5, 20.0), "app-2": (9.5, 20.0)}, {}, 10.0),
        ({"app-1": (9.5, 20.0), "app-2": (9.5, 20.0), "db": (14.5, 30.0)}, {}, 10.0),
        # A port that refuses clients, but not the applications, harms nobody.
        ({"db": (9.5, 50.0)}, {}, 0.0),
    ],
)
def test_outages_that_overlap(
    clients: dict[str, Gap], pairs: dict[str, Gap], expected_s: float
) -> None:
    assert lost_s(run(clients, pairs)) == pytest.approx(expected_s)


def test_a_slow_client_does_not_hide_an_outage() -> None:
    slow = ClientSpec("nightly-app-1", "app-1", every_s=60.0)
    datacenter = replace(DATACENTER, clients=with_service_clients((slow,), (SHOP,)))
    assert {"service:app-1", "nightly-app-1"} <= {each.name for each in datacenter.clients}
    down = run({"app-1": (9.5, 30.0), "app-2": (9.5, 30.0)}, {})
    seen = replace(down, clients=(client("nightly-app-1", "app-1"), *down.clients))
    [shop] = service_results(seen, datacenter, LASTS_S)
    assert shop.lost_s == pytest.approx(20.0)


def test_a_vm_that_is_started_later_is_not_missed_before() -> None:
    balanced = ServiceGroup(GroupKind.ANY, "app-*", APPS, takeover_s=3.0)
    datacenter = replace(DATACENTER, services=(ServiceSpec("shop", (balanced,)),))
    for more in ({"began_s": 50.0}, {"requests": 0, "answered": 0, "longest_gap_s": None}):
        clients = (
            client("service:app-1", "app-1"),
            client("service:app-2", "app-2", expected=False, **more),
        )
        [shop] = service_results(Run((), {}, clients=clients), datacenter, LASTS_S)
        assert (shop.lost_s, shop.unknown) == (0.0, "")


def test_without_the_requests_nothing_is_known() -> None:
    complete = run({}, {})
    paused = tuple(replace(each, complete=False) for each in complete.clients)
    for found, words in (
        (replace(complete, traffic=()), "no requests to db are known"),
        (replace(complete, clients=paused), "sent no requests"),
    ):
        results = service_results(found, DATACENTER, LASTS_S)
        assert words in results[0].unknown
        assert dict(service_outcomes(results, "")) == {}


def test_the_worst_of_several_services_counts() -> None:
    other = ServiceSpec("app", (ServiceGroup(GroupKind.ALL, "app-*", APPS, least=2),))
    datacenter = replace(DATACENTER, services=(SHOP, other))
    results = service_results(run({"app-1": (9.5, 30.0)}, {}), datacenter, LASTS_S)
    assert dict(service_outcomes(results, ""))["service_lost_s"] == pytest.approx(20.0)
    assert dict(service_outcomes(results, "sh*"))["service_lost_s@sh*"] == 0.0
