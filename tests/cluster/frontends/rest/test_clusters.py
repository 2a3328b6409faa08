"""Use of clusters, and their rules as the OpenStack driver changes them."""

from fusion.spec import PlannedVm
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.worlds.vrm_world import datacenter, host, vm

VMS = [PlannedVm(vm(name), name, start=name != "c") for name in ("a", "b", "c")]
FACTS = datacenter([host("cna-01"), host("cna-02")], VMS)


def test_use_counts_stopped_vms_apart():
    async def trial(client: RestClient) -> None:
        uri = "/clusters/production"
        every = await client.get(f"{uri}/allvmcomputeresource?isNeedAllocVcpus=true&detail=true")
        assert every["cpuResource"]["allocatedVcpus"] == 6
        assert every["detailCpuResource"]["allocatedVcpus"]["Stopped"] == 2
        assert every["detailMemResource"]["allocatedSizeMB"]["Stopped"] == 2048
        use = await client.get(f"{uri}/computeresource")
        assert use["cpuResource"]["allocatedVcpus"] == use["allocatedVcpus"] == 4
        assert use["memResource"]["totalSizeMB"] == 2 * 16 * 1024

    with_rest(FACTS, trial)


def test_rules_are_added_empty_then_filled_then_deleted():
    async def trial(client: RestClient) -> None:
        async def rules() -> list:
            return (await client.get("/clusters/production"))["drsSetting"]["drsRules"]

        async def change(status: int = 200, **rule: object) -> None:
            body = {"drsSetting": {"drsRules": [rule]}}
            await client.call("PUT", "/clusters/production", body, status=status)

        await change(operationType=2, ruleName="apart", ruleType=2)
        (rule,) = await rules()
        vms = [{"urn": f"{rule_urn}"} for rule_urn in await urns(client)]
        filled = {"ruleIndex": rule["ruleIndex"], "ruleName": "apart", "ruleType": 2}
        await change(operationType=1, **filled, vms=vms[:2])
        assert [one["name"] for one in (await rules())[0]["vms"]] == ["a", "b"]

        # Three running VMs cannot be apart on two hosts: the rule stays as it was.
        await change(400, operationType=1, **filled, vms=vms)
        assert [one["name"] for one in (await rules())[0]["vms"]] == ["a", "b"]
        await change(404, operationType=0, ruleIndex=1)
        await change(operationType=0, ruleIndex=rule["ruleIndex"])
        assert await rules() == []

    running = [PlannedVm(vm(name), name, start=True) for name in ("a", "b", "c")]
    with_rest(datacenter([host("cna-01"), host("cna-02")], running), trial)


async def urns(client: RestClient) -> list[str]:
    site = client.site.replace("/service", "urn").replace("/", ":")
    return [f"{site}:vms:{one.id}" for one in (await client.world.vms()).values()]


def test_settings_of_balancing_can_be_changed():
    async def trial(client: RestClient) -> None:
        hours = [{"fragmentTime": 8, "limen": "1"}]
        setting = {"drsLevel": 1, "factor": 2, "drsFragmentLimen": hours, "powerLevel": 0}
        body = {"isEnableDrs": "true", "drsSetting": setting}
        await client.call("PUT", "/clusters/production", body)
        found = await client.get("/clusters/production")
        drs = found["drsSetting"]
        assert (found["isEnableDrs"], drs["drsLevel"], drs["factor"]) == (True, 1, 2)
        assert [drs["drsFragmentLimen"][hour]["limen"] for hour in (7, 8, 9)] == [5, 1, 5]
        await client.call("PUT", "/clusters/production", {"isEnableDrs": False})
        assert (await client.get("/clusters/production"))["isEnableDrs"] is False
        for wrong, status in (
            ({"drsSetting": {"drsLevel": 2}}, 400),
            ({"drsSetting": {"drsFragmentLimen": [{"fragmentTime": 24, "limen": 1}]}}, 400),
            ({"drsSetting": {"drsFragmentLimen": [{"fragmentTime": 1, "limen": 4}]}}, 400),
            ({"name": "other"}, 501),
        ):
            await client.call("PUT", "/clusters/production", wrong, status=status)

    with_rest(FACTS, trial)
