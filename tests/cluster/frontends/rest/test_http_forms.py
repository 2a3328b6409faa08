"""Requests and headers as Huawei's SDK for Python needs them."""

import pytest

from tests.support.frontends.rest_client import PASSWORD, USER, RestClient, with_rest
from tests.support.worlds.vrm_world import datacenter, host

FACTS = datacenter([host("cna-01")])

LOGIN = {"X-Auth-User": USER, "X-Auth-Key": PASSWORD}


@pytest.mark.parametrize(
    "before", ["https://127.0.0.1:7443", "HTTP://localhost", "https://[::1]:1"]
)
def test_targets_may_have_a_scheme_and_a_host(before):
    async def trial(client: RestClient) -> None:
        answer = await client.send("POST", f"{before}/service/session", headers=LOGIN)
        assert (answer.status, answer.headers["server"]) == (200, "fusion")
        client.token = answer.headers["x-auth-token"]
        (found,) = (await client.get(f"{before}{client.site}/hosts?limit=1"))["hosts"]
        assert found["name"] == "cna-01"
        error = await client.get(f"{before}/service/nothing", status=404)
        assert error["errorDes"] == "the emulator doesn't support GET /service/nothing"
        await client.get(before, status=404)

    with_rest(FACTS, trial)


def test_the_token_is_the_third_header():
    async def trial(client: RestClient) -> None:
        answer = await client.send("POST", "/service/session", headers=LOGIN)
        names = ["date", *answer.headers]  # the server of the live world sends the date first
        assert names[2] == python_2_order(names)[2] == "x-auth-token"

    with_rest(FACTS, trial)


def python_2_order(keys: list[str]) -> list[str]:
    """Return up to five ``keys`` in the order of a dictionary of Python 2, on 64 bits."""
    places: list[str | None] = [None] * 8
    for key in keys:
        code = ord(key[0]) << 7
        for letter in key:
            code = (1000003 * code) % (1 << 64) ^ ord(letter)
        code ^= len(key)
        place, rest = code, code
        while places[place % 8] is not None:
            place = 5 * place + rest + 1
            rest >>= 5
        places[place % 8] = key
    return [key for key in places if key is not None]
