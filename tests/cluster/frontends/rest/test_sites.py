"""Sites and clusters as clients of FusionCompute see them."""

from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.worlds.vrm_world import datacenter, host

FACTS = datacenter([host("cna-01"), host("cna-02")])


def test_lists_the_site_and_its_clusters():
    async def trial(client: RestClient) -> None:
        answer = await client.get("/service/sites")
        (site,) = answer["sites"]
        assert answer["total"] == 1
        assert site["uri"] == site["urn"].replace("urn", "/service").replace(":", "/")
        clusters = await client.get("/clusters?name=PROD&limit=10&offset=0&noCache=1")
        (cluster,) = clusters["clusters"]
        assert cluster["cpuResource"]["totalSizeMHz"] == 2 * 4 * 2500
        details = await client.get(cluster["uri"])
        assert details.items() > cluster.items()
        assert (await client.get("/clusters?name=other"))["clusters"] == []
        assert await client.get(f"/service/sites/{site['urn']}/clusters") == clusters

    with_rest(FACTS, trial)


def test_says_what_the_emulator_lacks():
    async def trial(client: RestClient) -> None:
        error = await client.post("/vms/i-00000001/action/resetvnc", status=501)
        assert error["errorDes"] == "the emulator does not support VM consoles"
        assert len(error["errorCode"]) == 8
        assert (await client.get("/clusters/production/resourcegroups?type=0"))["groups"] == []
        assert "doesn't support GET" in (await client.get("/unicorns", status=404))["errorDes"]
        await client.call("PATCH", "/hosts", status=405)

    with_rest(FACTS, trial)
