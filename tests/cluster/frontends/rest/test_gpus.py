"""GPUs of hosts and VMs, as clients of FusionCompute list and attach them."""

from dataclasses import replace

from fusion.settings.gpus import HostGpus
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.frontends.rest_client import RestClient, with_rest

PLAIN = stored([disk_vm("web"), disk_vm("db")], hosts=2)
HOSTS = [replace(one, gpus=HostGpus("a40", passthrough=1, shared=1)) for one in PLAIN.hosts]
FACTS = replace(PLAIN, hosts=tuple(HOSTS))


async def _restart(client: RestClient, uri: str, *, order: dict) -> None:
    for answer in (order, await client.post(f"{uri}/action/stop", {"mode": "force"})):
        task = await client.task(answer)
        assert task["status"] == "success", task
    await client.task(await client.post(f"{uri}/action/start"))


def test_gpus_are_listed_with_their_vms():
    async def trial(client: RestClient) -> None:
        web, db = (await client.get("/vms"))["vms"]
        gpus = await client.get("/gpus?limit=3&allocateStatus=UnAllocated&workStatus=Ready")
        assert (gpus["total"], len(gpus["gpus"])) == (4, 3)
        assert {gpu["deviceId"] for gpu in gpus["gpus"]} == {"a40"}
        shared = gpus["gpus"][1]
        assert await client.get(shared["uri"]) == shared
        for vm, urn in ((web, "auto"), (db, shared["urn"])):
            order = await client.post(f"{vm['uri']}/action/attachgpu", {"gpuUrn": urn})
            await _restart(client, vm["uri"], order=order)
            (gpu,) = (await client.get(f"/gpus?vmId={vm['urn']}&vmName={vm['name']}"))["gpus"]
            assert gpu["vms"] == [{"vmUrn": vm["urn"], "vmName": vm["name"]}]
            assert gpu["usingMode"]["type"] == ("pass through" if vm is web else "share")
            host = (await client.get(vm["uri"]))["hostUrn"]
            assert gpu["hostUrn"] == host
            for scope, count in ((vm["urn"], 1), (host, 2), (vm["clusterUrn"], 4)):
                assert (await client.get(f"/gpus?scope={scope}"))["total"] == count
        order = await client.post(f"{web['uri']}/action/detachgpu", {"gpuUrn": "auto"})
        await _restart(client, web["uri"], order=order)
        assert (await client.get(web["uri"]))["vmConfig"]["gpu"] == []
        assert (await client.get("/gpus?allocateStatus=allocated"))["total"] == 1
        await client.get("/gpus/none", status=404)

    with_rest(FACTS, trial)


def test_there_are_no_gpus_without_gpus():
    async def trial(client: RestClient) -> None:
        assert await client.get("/gpus") == {"total": 0, "gpus": []}
        uri = (await client.get("/vms"))["vms"][0]["uri"]
        await client.post(f"{uri}/action/attachgpu", {"gpuUrn": "auto"}, status=501)

    with_rest(PLAIN, trial)
