"""Batches of requests between VMs: who may send, and columns that stay together."""

from __future__ import annotations

import numpy as np
import pytest

from cluster.roles.agent.networks.port_exchanges import Sizes
from cluster.roles.agent.traffic.batch import Batch, Ends, column, joined, numbers
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from fusion.networks.switching.ports import Port
from fusion.settings.traffic import RequestSpec


def copy(vm: int, lease_until_s: float = 10.0) -> VmCopy:
    return VmCopy("cna-01", vm, f"web-{vm}", 1, (), {"san-1": lease_until_s})


def batch(process: str, *vms: int) -> Batch:
    requests = [RequestSpec("sql", f"web-{vm}", "db", 80, request_bytes=vm) for vm in vms]
    ports = [(Port(f"web-{vm}.0", "", "", "", host="a"), Port("db.0", "", "", "")) for vm in vms]
    return Batch(
        process=process,
        requests=requests,
        rows=np.array(vms) + 100,
        pair=column(vms),
        epoch=column([1] * len(vms)),
        limit_s=np.array(vms, float),
        sizes=Sizes.of([each.request_bytes for each in requests], [1] * len(vms)),
        ends=Ends.of([copy(vm) for vm in vms], ports),
        states=None,
        reasons=[None] * len(vms),
    )


def test_a_vm_needs_a_lease_and_must_not_be_frozen() -> None:
    frozen = copy(3)
    frozen.causes = FreezeCause.HAND_OVER
    port = Port("web.0", "web", "", "")
    ends = Ends.of([copy(1), copy(2, 4.0), frozen], [(port, port)] * 3)
    assert ends.able(3.9) == [True, True, False]
    assert ends.able(4.0) == [True, False, False]


@pytest.mark.parametrize("wanted", [[3, 5], [7], [3, 5, 7]])
def test_all_columns_of_a_batch_stay_together(wanted: list[int]) -> None:
    whole = joined([batch("a", 3, 5), batch("b", 7)])
    part = whole.some(np.isin(numbers(whole.pair), wanted))
    assert numbers(part.pair).tolist() == wanted
    assert [request.request_bytes for request in part.requests] == wanted
    assert part.rows.tolist() == [vm + 100 for vm in wanted]
    assert part.limit_s.tolist() == part.sizes.request_bytes.tolist() == wanted
    assert [each.vm for each in part.ends.copies] == part.ends.vm.tolist() == wanted
    assert [port.name for port in part.ends.senders] == [f"web-{vm}.0" for vm in wanted]
