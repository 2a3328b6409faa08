"""Requests and fields of clients that were written for release 8 of the product."""

from __future__ import annotations

from dataclasses import replace

import pytest
import structlog

from fusion.spec import Vnic
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.networks.switched_datacenter import SWITCH, switched, web_datacenter
from tests.support.worlds.vrm_world import datacenter, host

WEB = replace(disk_vm("web"), vnics=(Vnic("", port_group="web"),))
FACTS = switched(stored([WEB], hosts=2, arrays=(SAN_1, SAN_2)))


async def done(client: RestClient, answer: dict[str, str]) -> dict[str, str]:
    task = await client.task(answer)
    assert task["status"] == "success", task
    return answer


def test_a_disk_is_created_and_attached_in_one_request():
    async def trial(client: RestClient) -> None:
        (vm,) = (await client.get("/vms"))["vms"]
        (_, second) = (
            await client.get(
                f"{vm['hostUrn'].replace('urn', '/service').replace(':', '/')}/datastores"
            )
        )["datastores"]
        body = {
            "name": "data",
            "quantityGB": 3,
            "datastoreUrn": second["urn"],
            "isThin": True,
            "type": "normal",
        }
        made = await done(client, await client.post(f"{vm['uri']}/action/createattachvol", body))
        volume = await client.get(made["uri"])
        assert (volume["vmUrn"], volume["vmName"], volume["quantityGB"]) == (vm["urn"], "web", 3)
        disk = (await client.get(vm["uri"]))["vmConfig"]["disks"][1]
        assert (disk["volumeUrn"], disk["diskName"]) == (made["urn"], "data")
        assert disk["volumeFormat"] == volume["volumeFormat"] == "raw"
        before = (await client.get("/volumes"))["total"]
        await client.post("/vms/i-00000099/action/createattachvol", body, status=404)
        await client.post(
            f"{vm['uri']}/action/createattachvol", body | {"quantityGB": 0}, status=400
        )
        assert (await client.get("/volumes"))["total"] == before
        await client.get("/hosts/none/datastores", status=404)

    with_rest(FACTS, trial)


def test_backup_tools_find_the_arrays():
    async def trial(client: RestClient) -> None:
        found = await client.get(
            "/storageresources/queryallstorageresource?limit=5&offset=0&name=SAN-2"
        )
        (resource,) = found["storeResInfoList"]
        number = int(resource["urn"].rpartition(":")[2])
        path = f"/storageresources/{number}"
        hosts = await client.get(f"{path}/querystorageresourcehosts?status=normal&ip=127.1.0.2")
        assert [one["name"] for one in hosts["hosts"]] == ["cna-02"]
        (store,) = (await client.get("/datastores/ex?page=1&name=ds-2"))["datastores"]
        units = (await client.get("/storageunits/queryallstorageunit?useState=all"))["suList"]
        (unit,) = (one for one in units if one["urn"] == store["suUrn"])
        assert (unit["name"], unit["datastoreUrns"]) == ("san-2", [store["urn"]])
        assert (await client.get(f"/datastores?scope={unit['urn']}"))["total"] == 1
        await done(client, await client.post("/storageunits/action/refresh", {"hostUrn": "x"}))
        await client.get("/storageresources/3/querystorageresourcehosts", status=404)
        for method, refused in (
            ("POST", "/storageresources"),
            ("POST", f"{path}/action/connect"),
            ("DELETE", "/datastores/ds-1/disconnect"),
            ("POST", "/vms/i-00000001/action/uploadAndExecVmScript"),
            ("POST", "/dvswitchs"),
        ):
            assert (await client.call(method, refused, {}, status=501))["errorDes"]

    with_rest(FACTS, trial)


def test_tasks_are_found_by_the_types_of_the_product():
    async def trial(client: RestClient) -> None:
        (cluster,) = (await client.get("/clusters"))["clusters"]
        wanted = {"name": "a", "location": cluster["urn"], "vmConfig": {}, "autoBoot": False}
        made = await done(client, await client.post("/vms", wanted))
        for query in ("type=CreateVmTask", "type=vm.create", f"entityUrn={made['urn']}"):
            (task,) = (await client.get(f"/tasks?limit=10&offset=0&{query}"))["tasks"]
            assert (task["type"], task["kind"]) == ("CreateVmTask", "vm.create")
        stopping = await client.post("/vms/i-00000001/action/stop")
        assert (await client.get(stopping["taskUri"]))["type"] == "StopVmTask"

    with_rest(FACTS, trial)


def test_inventories_have_no_empty_columns():
    async def trial(client: RestClient) -> None:
        hosts = (await client.get("/hosts"))["hosts"]
        assert [one["ip"] for one in hosts] == ["127.1.0.1", "127.1.0.2"]
        assert (await client.get(hosts[1]["uri"]))["ip"] == "127.1.0.2"
        (vm,) = (await client.get("/vms?detail=2"))["vms"]
        assert (vm["cpuUsage"] > 0, vm["memUsage"]) == (True, "")
        assert vm["vmConfig"]["memory"]["hugePage"] == "4K"
        assert vm["vmConfig"]["cpu"]["cpuPolicy"] == "shared"
        (card,) = vm["vmConfig"]["nics"]
        kinds = card["portGroupType"], card["portGroupVlanRange"], card["connectAtPowerOn"]
        assert kinds == (0, "10", True)
        assert vm["vncAcessInfo"]["hostIp"]
        (brief,) = (await client.get("/vms?detail=0"))["vms"]
        assert brief == {key: vm[key] for key in ("urn", "uri", "uuid", "name", "status", "idle")}
        (same,) = (await client.get("/vms?detail=2&name=web"))["vms"]
        assert same.keys() == vm.keys()
        assert all(
            one["thinProvisionSupport"] for one in (await client.get("/datastores"))["datastores"]
        )

    with_rest(FACTS, trial)


def test_security_groups_have_their_vms():
    async def trial(client: RestClient) -> None:
        (group,) = (await client.get("/securitygroups"))["securityGroups"]
        assert [vm["vmName"] for vm in group["vmList"]] == ["web-1", "web-2"]
        assert (await client.get("/vms"))["vms"][0]["urn"] == group["vmList"][0]["vmUrn"]

    with_rest(web_datacenter(hosts=2), trial)


def test_trunks_show_their_vlans():
    async def trial(client: RestClient) -> None:
        body = {"name": "trunk", "portType": 1, "vlanRange": "10-12,20"}
        group = await client.post(f"/dvswitchs/{SWITCH}/portgroups", body)
        card = await client.post("/vms/i-00000004/virtualNics", {"portGroupUrn": group["urn"]})
        view = await client.get(card["uri"])
        assert (view["portGroupType"], view["portGroupVlanRange"]) == (1, "10-12,20")

    with_rest(web_datacenter(hosts=2), trial)


def test_details_end_with_a_plain_value():
    """Huawei's SDK for Python cuts off all braces at the end of an answer, and adds one."""

    async def trial(client: RestClient) -> None:
        for path in (
            "/clusters/production",
            "/hosts/cna-01",
            "/vms/i-00000001",
            "/datastores/ds-1",
        ):
            text = (await client.send("GET", path)).body.decode()
            names = {"true": True, "false": False, "null": None}
            assert eval(text.rstrip("}") + "}", names) == await client.get(path)

    with_rest(FACTS, trial)


def test_boot_options_are_kept():
    async def trial(client: RestClient) -> None:
        properties = {"bootFirmware": "UEFI", "bootOption": "pxe"}
        body = {"name": "a", "autoBoot": False, "vmConfig": {"properties": properties}}
        made = await done(client, await client.post("/vms", body))
        kept = (await client.get(made["uri"]))["vmConfig"]["properties"]
        assert kept.items() >= properties.items()

    with_rest(FACTS, trial)


def test_names_stay_as_written_within_the_limits_of_the_product():
    async def trial(client: RestClient) -> None:
        made = await done(client, await client.post("/vms", {"name": " my VM ", "autoBoot": False}))
        assert (await client.get(made["uri"]))["name"] == " my VM "
        (found,) = (await client.get("/vms?name=%20my%20VM%20"))["vms"]
        assert found["urn"] == made["urn"]
        long = "ß" * 256
        await done(client, await client.call("PUT", made["uri"], {"name": long}))
        assert (await client.get(made["uri"]))["name"] == long
        for name in ("x" * 257, "two\nlines", "\u2028", " "):
            await client.call("PUT", made["uri"], {"name": name}, status=400)
            for path in ("/vms", "/volumes", "/folder", f"{made['uri']}/snapshots"):
                body = {"name": name, "quantityGB": 1}
                assert "name" in (await client.post(path, body, status=400))["errorDes"], path

    with_rest(FACTS, trial)


@pytest.mark.parametrize("letter", ["x", "ß", "虚"])
def test_long_identities_are_unknown_objects(letter: str):
    async def trial(client: RestClient) -> None:
        for kind in ("vms", "hosts", "datastores", "tasks"):
            error = await client.get(f"/{kind}/{letter * 16_000}", status=404)
            assert "not found" in error["errorDes"]

    with_rest(FACTS, trial)


def test_what_the_product_refuses_is_logged():
    async def trial(client: RestClient) -> None:
        with structlog.testing.capture_logs() as lines:
            await client.post("/vms", {"name": "bare", "autoBoot": False})
            for version in ("v8.0", "6.5", "v9.9", "v9.9"):
                accept = {"Accept": f"application/json;version={version};charset=UTF-8"}
                assert (await client.send("GET", "/hosts", headers=accept)).status == 200
        reasons = [line["reason"] for line in lines if "product refuses" in line["event"]]
        assert len(reasons) == 2
        assert "bare" in reasons[0]
        assert "10000022" in reasons[1]
        versions = [one["version"] for one in (await client.get("/service/versions"))["versions"]]
        assert versions == sorted(versions)  # clients take the last as the latest

    with_rest(datacenter([host("cna-01")]), trial)


def test_the_audit_log_has_changes_only():
    async def trial(client: RestClient) -> None:
        client.audit.clear()
        for method, path in (
            ("HEAD", "/hosts"),
            ("GET", "/hosts"),
            ("POST", "/portgroups"),
            ("POST", "/alarms/activeAlarms"),
            ("POST", "/monitors/objectmetric-realtimedata"),
        ):
            assert (
                await client.send(method, path, b"[]" if "monitors" in path else b"")
            ).status == 200
        assert client.audit == []
        await client.post("/folder", {"name": "a"})
        await client.post("/service/users/password/modify", {}, status=400)
        assert [entry["status"] for entry in client.audit] == [200, 400]

    with_rest(FACTS, trial)


@pytest.mark.parametrize("switched_network", [True, False])
def test_network_cards_keep_the_addresses_of_neutron(switched_network: bool):
    async def trial(client: RestClient) -> None:
        mac = "fa:16:3e:0A:0b:0c"
        (vm,) = (await client.get("/vms"))["vms"]
        (group, *_) = (await client.get("/portgroups"))["portGroups"]
        cards = [{"portGroupUrn": group["urn"], "mac": mac, "name": "tap-1"}]
        body = {"name": "a", "autoBoot": False, "vmConfig": {"nics": cards}}
        made = await done(client, await client.post("/vms", body))
        (card,) = (await client.get(made["uri"]))["vmConfig"]["nics"]
        assert card["mac"] == mac.lower()
        (found,) = (await client.get(f"/vms?mac={mac}"))["vms"]
        assert found["urn"] == made["urn"]
        if not switched_network:
            return
        added = await client.post(f"{vm['uri']}/virtualNics", {"mac": "fa:16:3e:00:00:99"})
        assert (await client.get(added["uri"]))["mac"] == "fa:16:3e:00:00:99"
        second = await done(client, await client.post("/vms", body))  # the address is taken
        (card,) = (await client.get(second["uri"]))["vmConfig"]["nics"]
        assert card["mac"].startswith("28:6e:d4")
        clone = {"name": "b", "autoBoot": False, "vmConfig": {}}
        copy = await done(client, await client.post(f"{made['uri']}/action/clone", clone))
        (card,) = (await client.get(copy["uri"]))["vmConfig"]["nics"]
        assert card["mac"].startswith("28:6e:d4")

    with_rest(FACTS if switched_network else stored([disk_vm("web")], hosts=1), trial)


def test_templates_and_vms_get_new_identities():
    async def trial(client: RestClient) -> None:
        seen = set()
        for _ in range(3):
            body = {"name": "golden", "isTemplate": True}
            made = await done(client, await client.post("/vms/i-00000001/action/clone", body))
            (template,) = (await client.get("/vms?isTemplate=true"))["vms"]
            assert (template["urn"], template["name"]) == (made["urn"], "golden")
            assert (await client.get(made["uri"]))["uuid"] == template["uuid"]
            (task,) = (await client.get(f"/tasks?entityUrn={made['urn']}"))["tasks"]
            assert (task["taskId"], task["entityName"]) == (made["taskUrn"][-8:], "golden")
            await done(client, await client.call("DELETE", made["uri"]))
            vm = await done(client, await client.post("/vms", {"name": "x", "autoBoot": False}))
            await done(client, await client.call("DELETE", vm["uri"]))
            seen |= {made["urn"], vm["urn"], template["uuid"]}
        assert len(seen) == 9

    with_rest(stored([disk_vm("web")], hosts=1, start=False), trial)
