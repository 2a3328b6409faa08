"""Test a FusionCompute REST API client against a failover, with pytest."""

import json
import ssl
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

import pytest

from cluster import Datacenter


class Inventory:
    """The tool under test."""

    def __init__(self, url: str, user: str, password: str, certificate: str) -> None:
        tls = HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self._url, self._open = url, build_opener(tls, ProxyHandler({})).open
        login = {"X-Auth-User": user, "X-Auth-Key": password}
        with self._open(Request(f"{url}/service/session", b"", login)) as answer:
            self._token = {"X-Auth-Token": answer.headers["X-Auth-Token"]}

    def hosts_of_vms(self) -> dict[str, str]:
        """Return the host of each running VM."""
        with self._open(Request(f"{self._url}/service/sites", headers=self._token)) as answer:
            site = json.load(answer)["sites"][0]["uri"]
        with self._open(Request(f"{self._url}{site}/vms", headers=self._token)) as answer:
            vms = json.load(answer)["vms"]
        return {vm["name"]: vm["hostName"] for vm in vms if vm["status"] == "running"}


@pytest.mark.datacenter("demo", seeds=range(3))
def test_the_inventory_follows_a_failover(datacenter: Datacenter) -> None:
    api = datacenter.serve_rest()
    tool = Inventory(api.url, api.user, api.password, api.certificate)
    before = tool.hosts_of_vms()

    datacenter.hosts[before["web-01"]].crash()
    datacenter.run("1m")

    after = tool.hosts_of_vms()
    assert after.keys() == before.keys()
    assert before["web-01"] not in after.values()
