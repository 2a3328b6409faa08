"""Switches, port groups, ports and security groups as clients of FusionCompute see them."""

from dataclasses import replace

from fusion.spec import Vnic
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.networks.switched_datacenter import SWITCH, switched

WEB = Vnic("", port_group="web", security_groups=("web",))
FACTS = switched(stored([replace(disk_vm("web-1"), vnics=(WEB,)), disk_vm("plain")], hosts=2))


def test_lists_switches_and_port_groups_with_the_urns_of_network_cards():
    async def trial(client: RestClient) -> None:
        (switch,) = (await client.get("/dvswitchs?name=PROD&location="))["dvSwitchs"]
        assert (switch["name"], switch["type"], switch["portGroupNum"]) == (SWITCH, 0, 3)
        assert (await client.get(switch["uri"]))["params"] == {}
        (host, _) = (await client.get("/hosts"))["hosts"]
        assert (await client.get(f"/dvswitchs?location={host['urn']}"))["total"] == 1
        page = await client.get(f"{switch['uri']}/portgroups?limit=2&offset=1")
        assert (page["total"], len(page["portGroups"])) == (3, 2)
        (web,) = (await client.get("/portgroups?portGroupName=web"))["portGroups"]
        assert (web["vlanId"], web["portType"], web["vspNum"]) == (10, 0, 1)
        assert await client.get(web["uri"]) == web
        by_vlan = (await client.get(f"{switch['uri']}/portgroups?vlan=20"))["portGroups"]
        assert [group["name"] for group in by_vlan] == ["db"]
        (vm,) = (await client.get("/vms?name=web-1"))["vms"]
        (card,) = vm["vmConfig"]["nics"]
        assert card["portGroupUrn"] == web["urn"]
        (port,) = (await client.get(f"/vsps?scope={web['urn']}&limit=5&offset=0"))["vsps"]
        assert (port["vmUrn"], port["vmVifMAC"], port["vlanId"]) == (vm["urn"], card["mac"], 10)
        assert (await client.get("/vsps/getVspsCount?vlanId=10"))["vspTotalNum"] == 1
        for vlan in (200, 10):  # the group keeps its subnet
            await client.call("PUT", web["uri"], {"vlanId": vlan})
            changed = await client.get(web["uri"])
            assert (changed["vlanId"], changed["subnetUrn"]) == (vlan, web["subnetUrn"])
        (group,) = (await client.get("/securitygroups"))["securityGroups"]
        assert [rule["ports"] for rule in group["rules"]] == ["80"]

    with_rest(FACTS, trial)


def test_a_port_is_down_while_its_group_is():
    async def trial(client: RestClient) -> None:
        (web,) = (await client.get("/portgroups?portGroupName=web"))["portGroups"]
        for status in (1, 0):
            await client.call("PUT", web["uri"], {"adminStatus": status})
            for offset in (0, 1):
                (port,) = (await client.get(f"/vsps?limit=1&offset={offset}"))["vsps"]
                assert port["status"] == (status if port["vmName"] == "web-1" else 0)

    with_rest(FACTS, trial)


def test_nova_makes_port_groups_and_finds_them_by_their_names():
    async def trial(client: RestClient) -> None:
        name = f"private#0d4b7a1e-1111-2222-3333-444455556666#{SWITCH}"
        assert (await client.post("/portgroups", {"names": [name]}))["portGroups"] == []
        body = {"vlanId": 30, "vxlanId": None, "isCalcTCPCheckSum": False, "name": name}
        made = await client.post(f"/dvswitchs/{SWITCH}/portgroups", body)
        (found,) = (await client.post("/portgroups", {"names": [name]}))["portGroups"]
        assert (found["urn"], found["vlanId"]) == (made["urn"], 30)
        await client.post(f"/dvswitchs/{SWITCH}/portgroups", body, status=400)
        change = {"name": name, "txLimit": "100", "priority": 2, "isIpMacBind": "true"}
        await client.call("PUT", made["uri"], change)
        changed = await client.get(made["uri"])
        assert (changed["txLimit"], changed["rxLimit"], changed["priority"]) == (100, None, 2)
        assert (changed["isIpMacBind"], changed["vlanId"]) == (True, 30)
        await client.call("DELETE", made["uri"])
        await client.get(made["uri"], status=404)

    with_rest(FACTS, trial)


def test_refuses_wrong_port_groups_and_changes_nothing():
    async def trial(client: RestClient) -> None:
        path = f"/dvswitchs/{SWITCH}/portgroups"
        before = await client.get(path)
        for body, status in (
            ({"name": "a"}, 400),
            ({"vlanId": 7}, 400),
            ({"name": "a", "vlanId": 5000}, 400),
            ({"name": "a", "vlanId": 7, "txLimit": -1}, 400),
            ({"name": "a", "vlanId": 7, "portType": 3}, 400),
            ({"name": "a", "vxlanId": 5000}, 501),
        ):
            await client.post(path, body, status=status)
        await client.post("/dvswitchs/none/portgroups", {"name": "a", "vlanId": 7}, status=404)
        await client.call("DELETE", f"{path}/web", status=409)  # a VM has a port in it
        await client.get("/dvswitchs/none", status=404)
        assert await client.get(path) == before

    with_rest(FACTS, trial)


def test_a_datacenter_without_networks_has_one_port_group_for_new_vms():
    async def trial(client: RestClient) -> None:
        (cluster,) = (await client.get("/clusters"))["clusters"]
        (switch,) = (await client.get(f"/dvswitchs?location={cluster['urn']}"))["dvSwitchs"]
        (group,) = (await client.get(f"{switch['uri']}/portgroups"))["portGroups"]
        assert await client.get(group["uri"]) == group
        config = {
            "cpu": {"quantity": 1},
            "memory": {"quantityMB": 512},
            "disks": [{"quantityGB": 1}],
            "nics": [{"portGroupUrn": group["urn"], "ip": "192.0.2.7"}],
        }
        body = {"name": "new", "location": cluster["urn"], "vmConfig": config}
        made: dict = {}
        assert (await client.task(await client.post("/vms", body)))["status"] == "success"
        await client.call("DELETE", group["uri"], status=409)
        for vlan, status in ((5000, 400), (5, 200), (5, 400)):
            body = {"name": "my own", "vlanId": vlan}
            made = await client.post(f"{switch['uri']}/portgroups", body, status=status) | made
        await client.call("PUT", made["uri"], {"vlanId": 6, "txLimit": 10})
        (found,) = (await client.get("/portgroups?portGroupName=own&vlan=6"))["portGroups"]
        assert (found["urn"], found["txLimit"]) == (made["urn"], 10)
        (vm,) = (await client.get("/vms?name=new&ip=192.0.2.7"))["vms"]
        assert vm["vmConfig"]["nics"][0]["ipList"] == "192.0.2.7"
        card = {"portGroupUrn": made["urn"]}
        await client.task(await client.post(f"{vm['uri']}/virtualNics", card))
        assert (await client.get(vm["uri"]))["vmConfig"]["nics"][-1]["portGroupUrn"] == made["urn"]
        assert (await client.get(f"/vms?scope={made['urn']}"))["vms"][0]["urn"] == vm["urn"]
        await client.call("DELETE", made["uri"])
        assert (await client.get("/portgroups"))["portGroups"] == [group]
        assert await client.post("/vsps?limit=0&offset=1", []) == {"total": 0, "vsps": []}

    with_rest(stored([disk_vm("web")], hosts=1), trial)
