"""Mirrors between VMs on one host, of which one moves later."""

from __future__ import annotations

from cluster.rpc.v1 import alarms_pb2
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.vrm_pb2 import MigrateVmOrder, VmOrder
from tests.support.network_operator import Networks
from tests.support.site import Site, site
from tests.support.switched_datacenter import web_datacenter
from tests.support.vrm_networks import with_cards


def alarms(place: Site) -> list[str]:
    """Return the mirrors with an active alarm."""

    async def asked() -> alarms_pb2.ListAlarmsAnswer:
        stub = AlarmsStub(place.channel)
        return await stub.ListAlarms(alarms_pb2.ListAlarmsQuery(name="mirror.*"))

    return [alarm.object for alarm in place.world.run(asked()).alarms]


def test_separated_vms_raise_an_alarm_until_they_are_together_again() -> None:
    with site(with_cards(web_datacenter())) as place:
        networks = Networks(place)

        def problem() -> str:
            request = pb.GetNetworkRequest(parts=["mirrors"])
            (mirror,) = networks.ask("GetNetwork", request).mirrors
            return str(mirror.problem)

        def move(vm: str, host: str) -> None:
            place.order(lambda: place.vrm.MigrateVm(MigrateVmOrder(vm=vm, host=host)))

        first, second = networks.host_of("web-1"), networks.host_of("web-2")
        if first != second:
            move("web-2", first)
        mirror = pb.Mirror(sources=["web-1"], to_port="web-2", directions=["in"], name="probe")
        networks.ask("AddMirror", pb.AddMirrorRequest(mirror=mirror))
        place.wait(20.0)
        assert (problem(), alarms(place)) == ("", [])

        other = next(host for host in place.host_states() if host != first)
        move("web-1", other)
        assert problem() == f"port web-2.0 is on host {first}, and web-1.0 on {other}"
        place.until(lambda: alarms(place) == ["probe"], "the alarm")
        place.world.kill_vrm()
        place.world.run(place.world.start_vrm())
        place.until(place.all_run, "the VRM")
        move("web-2", other)
        assert problem() == ""
        place.until(lambda: not alarms(place), "its end")

        place.order(lambda: place.vrm.StopVm(VmOrder(vm="web-2")))
        assert problem() == ""  # a VM that is off gets nothing, wherever it was
        place.order(lambda: place.vrm.DeleteVm(VmOrder(vm="web-2")))
        assert problem() == "there is no port web-2.0 any more"
        place.until(lambda: alarms(place) == ["probe"], "the alarm")
        networks.ask("RemoveMirror", pb.RemoveMirrorRequest(name="probe"))
        place.until(lambda: not alarms(place), "its end")
        assert place.found == []
