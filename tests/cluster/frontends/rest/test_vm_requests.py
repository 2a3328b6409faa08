"""Filters of lists of VMs, and requests about VMs that cannot work."""

import json
from dataclasses import replace
from typing import Any

from fusion.spec import Vnic
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.networks.switched_datacenter import switched

CONNECTED = replace(disk_vm("web-10"), vnics=(Vnic("", port_group="web"),))
FACTS = switched(stored([disk_vm("web-1"), CONNECTED], hosts=2, start=False))


def test_every_filter_selects():
    async def trial(client: RestClient) -> None:
        first, second = (await client.get("/vms"))["vms"]
        assert (first["name"], second["name"]) == ("web-1", "web-10")
        change = {"externalUuid": "X-1", "description": "Ours", "group": "FSP:a"}
        await client.task(await client.call("PUT", second["uri"], change))
        disk, card = second["vmConfig"]["disks"][0], second["vmConfig"]["nics"][0]
        only_second = (
            f"vmId={second['urn'][-10:]}",
            f"uuid={second['uuid'].upper()}",
            "externalUuid=x-1",
            "description=our",
            "group=fsp",
            "name=WEB-10",
            f"scope={disk['volumeUrn']}",
            f"scope={second['urn']}",
            f"vmurns={second['urn']}",
            f"scope={card['portGroupUrn']}",
            f"ip={card['ip']}",
            f"MAC={card['mac'].upper()}",
            f"ip={card['ip'][:-1]}&mac={card['mac'][9:]}",
        )
        for query in only_second:
            found = await client.get(f"/vms?{query}&limit=10&noCache=1")
            assert [vm["name"] for vm in found["vms"]] == ["web-10"], query
            assert found["total"] == 1
        both = (
            f"scope={card['portGroupUrn'].partition(':portgroups')[0]}",
            "status=stopped",
            f"scope={second['clusterUrn']}",
            f"scope={disk['datastoreUrn']}",
            "isTemplate=False&isLinkClone=false&vmType=0",
            f"vmurns={first['urn']}&vmurns={second['urn']}",
            "name=web-1",
            f"vmId={first['urn']}&VMID={second['uri']}",
            "name=&scope=&unknown=1",
        )
        for query in both:
            found = await client.get(f"/vms?{query}")
            assert [vm["name"] for vm in found["vms"]] == ["web-1", "web-10"], query
        none = (
            "vmId=i-00000009",
            "uuid=none",
            "externalUuid=none",
            "status=running",
            "isTemplate=true",
            "isLinkClone=true",
            "isBindingHost=1",
            "ip=10.9.9.9",
            "offset=2",
            f"templateUrn={first['urn']}",
            "vmId=",
            "uuid=&name=web",
            "vmurns=",
            f"scope={first['clusterUrn'].replace('production', 'other')}",
        )
        for query in none:
            assert (await client.get(f"/vms?{query}"))["vms"] == [], query
        ordered = await client.get("/vms?orderField=name&order=desc&limit=1")
        assert [vm["name"] for vm in ordered["vms"]] == ["web-10"]
        counts = await client.get(f"/vms/statistics?scope={first['clusterUrn']}")
        assert (counts["total"], counts["stopped"]) == (2, 2)

    with_rest(FACTS, trial)


#: Bodies of POST .../vms that cannot work, with the status and a part of the reason.
IMPOSSIBLE: list[tuple[dict[str, Any], str]] = [
    ({}, "name"),
    ({"name": "  "}, "name"),
    ({"name": ["x"]}, "name"),
    ({"name": "\ud800"}, ""),
    ({"name": "x", "location": "urn:x"}, "urn:x"),
    ({"name": "x", "location": "URN:volumes:1"}, "cluster"),
    ({"name": "x", "vmConfig": []}, "vmConfig"),
    ({"name": "x", "vmConfig": {"cpu": {"quantity": 0}}}, "quantity"),
    ({"name": "x", "vmConfig": {"cpu": {"quantity": 1e300}}}, "quantity"),
    ({"name": "x", "vmConfig": {"cpu": {"quantity": 2000}}}, "vcpus"),
    ({"name": "x", "vmConfig": {"cpu": {"weight": -1}}}, "cpu.weight"),
    ({"name": "x", "vmConfig": {"memory": {"quantityMB": -5}}}, "memory"),
    ({"name": "x", "vmConfig": {"memory": {"quantityMB": 1 << 50}}}, "memory"),
    ({"name": "x", "vmConfig": {"disks": [{"sequenceNum": 1}]}}, "quantityGB"),
    ({"name": "x", "vmConfig": {"disks": [{"quantityGB": "much"}]}}, "quantityGB"),
    ({"name": "x", "vmConfig": {"disks": [{"quantityGB": 1, "datastoreUrn": "URN:hosts:1"}]}}, ""),
    ({"name": "x", "vmConfig": {"nics": [{"portGroupUrn": "URN:portgroups:none"}]}}, "none"),
    ({"name": "x", "description": "y" * 2000}, "description"),
    ({"name": "x", "vmConfig": {"memory": {"quantityMB": -5}}}, "memory.quantityMB"),
    ({"name": "x", "vmConfig": {"memory": {"reservation": -5}}}, "memory.reservation"),
    ({"name": "x", "vmConfig": {"cpu": {"reservation": -5}}}, "cpu.reservation:"),
    ({"name": "x", "vmConfig": {"cpu": {"limit": -5}}}, "cpu.limit:"),
]


def test_impossible_requests_name_their_mistake_and_change_nothing():
    async def trial(client: RestClient) -> None:
        urn = client.site.replace("/service", "urn").replace("/", ":")
        for body, reason in IMPOSSIBLE:
            text = {
                key: value.replace("URN", urn) if isinstance(value, str) else value
                for key, value in body.items()
            }
            if "vmConfig" in body:
                text["vmConfig"] = _with_urn(body["vmConfig"], urn)
            answer = await client.send("POST", "/vms", _json(text))
            assert 400 <= answer.status < 500, (body, answer.body)
            assert len(answer.json["errorCode"]) == 8
            assert reason.lower() in answer.json["errorDes"].lower(), (body, answer.body)
        vms = (await client.get("/vms"))["vms"]
        assert len(vms) == 2
        uri, other = vms[0]["uri"], vms[1]["vmConfig"]["disks"][0]["volumeUrn"]
        for path, body, status in (
            (f"{uri}/action/stop", {"mode": "gently"}, 400),
            (f"{uri}/action/stop", {}, 409),
            (f"{uri}/action/pause", {}, 409),
            (f"{uri}/action/attachvol", {}, 400),
            (f"{uri}/action/attachvol", {"volUrn": f"{urn}:volumes:vol-00000099"}, 404),
            (
                f"{uri}/action/detachvol",
                {"volUrn": other},
                400,
            ),
            (f"{uri}/action/clone", {}, 400),
            (f"{uri}/action/multi-clone", {"name": "y", "vmSize": 10**6}, 400),
            (f"{uri}/action/migrate", {"location": f"{urn}:hosts:cna-99"}, 404),
            (f"{uri}/action/cmdexe", {}, 501),
            (f"{uri}/snapshots", {}, 400),
            (f"{uri}/snapshots/7/action/resumevm", {}, 404),
            ("/vms/i-00000099/action/start", {}, 404),
            ("/vms/i-FFFFFFFF/action/clone", {"name": "y"}, 404),
            ("/volumes", {"name": "v"}, 400),
            ("/datastores", {"name": "v"}, 400),
        ):
            assert (await client.post(path, body, status=status))["errorDes"], path
        missing = await client.get(f"{uri}/snapshots/7", status=404)
        assert missing["errorCode"] == "10300109"

    with_rest(FACTS, trial)


def _json(value: Any) -> bytes:
    return json.dumps(value).encode()


def _with_urn(value: Any, urn: str) -> Any:
    return json.loads(json.dumps(value).replace("URN:", f"{urn}:"))


def test_vms_and_templates_are_the_same_after_a_restart_of_the_vrm():
    async def trial(client: RestClient) -> None:
        uri = (await client.get("/vms?name=web-10"))["vms"][0]["uri"]
        change = {"name": "<b>shop</b>", "description": "a & b", "group": "FSP"}
        await client.task(await client.call("PUT", uri, change))
        frozen = {"name": "golden image", "isTemplate": "true", "description": "base"}
        await client.task(await client.post(f"{uri}/action/clone", frozen))
        before = await client.get("/vms")
        assert [vm["name"] for vm in before["vms"]] == ["web-1", "<b>shop</b>", "golden image"]
        for limit in (1, 2):
            pages = [
                await client.get(f"/vms?limit={limit}&offset={at}") for at in range(0, 4, limit)
            ]
            assert [vm for page in pages for vm in page["vms"]] == before["vms"]
            assert {page["total"] for page in pages} == {3}
        assert (await client.get("/vms?isTemplate=false"))["total"] == 2
        client.world.vrm.kill()
        await client.world.vrm_on()
        assert await client.get("/vms") == before

    with_rest(FACTS, trial)


def test_a_vm_keeps_a_name_in_any_script_in_the_emulator_too():
    async def trial(client: RestClient) -> None:
        for name in ("数据库-01", "数据库-01", "数据库 02"):
            await client.task(await client.post("/vms", {"name": name, "autoBoot": False}))
        vms = (await client.get("/vms"))["vms"][2:]
        assert [vm["name"] for vm in vms] == ["数据库-01", "数据库-01", "数据库 02"]
        await client.task(await client.post("/vms", {"name": "Köln", "autoBoot": False}))
        assert [vm["name"] for vm in (await client.get("/vms?name=ko%CC%88l"))["vms"]] == ["Köln"]
        first, twin, spaced = list(await client.world.vms())[2:5]
        assert (first, twin.isascii(), spaced.isascii()) == ("数据库-01", True, True)

    with_rest(FACTS, trial)
