"""Choice of the clients by which services are measured."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from fusion.availability.services.clients import frequent, own_clients, with_service_clients
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from fusion.spec import ClientSpec, PlannedVm
from tests.support.migration.migration_facts import a_vm

SHOP = ServiceSpec("shop", (ServiceGroup(GroupKind.ANY, "web-1", ("web-1",)),))
ADDED = ClientSpec("service:web-1", "web-1", 0.5, 0.5, port=81)


@pytest.mark.parametrize(("every_s", "added"), [(1.0, []), (1.1, [ADDED])])
def test_a_vm_that_is_asked_rarely_gets_a_client(every_s: float, added: list[ClientSpec]) -> None:
    own = ClientSpec("own", "web-1", every_s, port=81)
    clients = with_service_clients([own], [SHOP], [])
    assert clients == (own, *added)
    assert (own_clients(clients), own_clients(added)) == ([own], added)


@pytest.mark.parametrize(("interval_s", "limit_s"), [(None, 0.5), (0.1, 0.5), (2.0, 6.0)])
def test_a_protected_vm_has_three_checkpoints_to_answer(
    interval_s: float | None, limit_s: float
) -> None:
    spec = a_vm(fault_tolerance=interval_s and SimpleNamespace(interval_s=interval_s)).spec
    (client,) = with_service_clients([], [SHOP], [PlannedVm(spec, "web", start=True)])
    assert client.time_limit_s == limit_s


@pytest.mark.parametrize(
    ("best", "other"),
    [((0.5, 1.0), (0.5, 2.0)), ((1.0, 9.0), (1.1, 1.0)), ((5.0, 1.0), (6.0, 1.0))],
)
def test_the_client_that_notices_a_silence_first_counts(
    best: tuple[float, float], other: tuple[float, float]
) -> None:
    clients = [ClientSpec("best", "web-1", *best), ClientSpec("other", "web-1", *other)]
    assert list(frequent(clients)) == list(frequent(clients[::-1])) == clients[:1]
