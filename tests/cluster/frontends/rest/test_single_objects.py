"""A request about one object takes the same work in any estate."""

from tests.support.availability.ha_world import SAN_1, disk_vm, stored
from tests.support.frontends.rest_client import RestClient, with_rest
from tests.support.steps import counting_steps


def steps_by_request(size):
    found = {}

    async def trial(client: RestClient) -> None:
        for volume in (await client.get("/volumes"))["volumes"]:
            wanted = {"volumeUrn": volume["urn"]}
            await client.task(await client.post("/volumesnapshots", wanted))
        for kind in "vms", "hosts", "volumes", "volumesnapshots", "tasks":
            (rows,) = (it for it in (await client.get(f"/{kind}")).values() if isinstance(it, list))
            for method in ("GET", "PUT") if kind in ("vms", "hosts", "volumes") else ("GET",):
                body, rounds = {"description": "new"} if method == "PUT" else None, []
                for _ in range(4):  # some fill caches, or meet a heartbeat
                    with counting_steps() as steps:
                        await client.call(method, rows[-1]["uri"], body)
                    rounds += steps
                found[method, kind] = min(rounds)

    vms = [disk_vm(f"web-{number}") for number in range(4 * size)]
    with_rest(stored(vms, hosts=size, arrays=(SAN_1,), start=False), trial)
    return found


def test_requests_about_one_object():
    small, large = steps_by_request(1), steps_by_request(8)
    assert [request for request in small if large[request] > 1.05 * small[request]] == []
