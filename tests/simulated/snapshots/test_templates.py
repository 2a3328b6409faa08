"""Templates in a whole datacenter: deployment, and updates of linked clones under failures."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import TemplatesStub
from fusion.spec import ClientSpec
from tests.simulated.snapshots.test_clones import RUNNING, content, datacenter, order, refusal
from tests.simulated.snapshots.test_snapshots import (
    check,
    kill_all,
    kill_array,
    kill_host,
    kill_vrm,
)
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.site import Site, site


@contextmanager
def served() -> Iterator[Site]:
    """Yield a datacenter with a client of the VM ``desk``, which does not exist yet."""
    plain = datacenter()
    client = ClientSpec("user", "desk", every_s=0.1, time_limit_s=1.0)
    with site(replace(plain, clients=(*plain.clients, client))) as there:
        there.wait(4.0)
        yield there


class Templates:
    """Orders about the template ``t``."""

    def __init__(self, there: Site) -> None:
        self._there = there
        self.stub = TemplatesStub(there.channel)

    def freeze(
        self, method: str, vm: str = "web", name: str = "t", snapshot: str = ""
    ) -> vrm_pb2.Task:
        request = pb.TemplateOrder(
            request_id=f"{method} {name} at {self._there.world.loop.now_s}",
            template=name,
            vm=vm,
            snapshot=snapshot,
        )
        return self._there.order(lambda: getattr(self.stub, f"{method}Template")(request))

    def deploy(self, name: str, **settings: object) -> vrm_pb2.Task:
        clones = pb.CloneSettings(**{"name": name, "count": 1, "start": True, **settings})
        request = pb.DeployTemplateRequest(request_id=name, template="t", clones=clones)
        return self._there.order(lambda: self.stub.DeployTemplate(request))

    def delete(self) -> vrm_pb2.Task:
        request = pb.DeleteTemplateRequest(
            request_id=f"delete at {self._there.world.loop.now_s}", template="t"
        )
        return self._there.order(lambda: self.stub.DeleteTemplate(request))

    def outdated(self) -> int:
        async def asked() -> pb.ListTemplatesReply:
            return await self.stub.ListTemplates(pb.ListTemplatesRequest())

        (template,) = self._there.world.run(asked()).templates
        return template.outdated


def test_linked_clones_follow_a_template_when_an_operator_starts_them() -> None:
    with served() as there:
        templates = Templates(there)
        templates.freeze("Create")
        templates.deploy("desk", linked=True)
        templates.deploy("copy", count=2)
        there.wait(5.0)
        before = len(content(there, "desk"))
        templates.freeze("Update")
        order(there, "HibernateVm", "desk")
        order(there, "StartVm", "desk")
        there.world.kill_host(there.vms()["desk"].host)
        there.wait(25.0)
        assert there.vms()["desk"].state == RUNNING
        assert (templates.outdated(), len(content(there, "desk")) > before) == (1, True)
        order(there, "StopVm", "desk")
        order(there, "StartVm", "desk")
        assert templates.outdated() == 0
        check(there)
        assert "is the base image for desk" in refusal(templates.delete)
        order(there, "StopVm", "desk")
        order(there, "DeleteVm", "desk")
        there.wait(1.0)
        templates.delete()
        assert there.found == []


def test_impossible_orders_change_nothing() -> None:
    with served() as there:
        templates = Templates(there)
        templates.freeze("Create")
        assert "template: t already exists" in refusal(lambda: templates.freeze("Create"))
        assert "template 'tt' not found; did you mean t?" in refusal(
            lambda: templates.freeze("Update", name="tt")
        )
        templates.deploy("desk", linked=True)
        assert "desk (i-00000003) is a linked clone, so it can't become a template" in refusal(
            lambda: templates.freeze("Create", "desk", "other")
        )
        assert "holds the base image for template t, VM desk" in refusal(
            lambda: (order(there, "StopVm", "web"), order(there, "DeleteVm", "web"))
        )
        order(there, "StartVm", "web")
        check(there)


MOMENTS_S = (0.003, 0.0, 0.006)


@pytest.mark.parametrize("moment_s", rest_at_night(MOMENTS_S))
@pytest.mark.parametrize("failure", [kill_vrm, kill_array, kill_host, kill_all])
def test_an_update_takes_place_once(failure: Callable[[Site], None], moment_s: float) -> None:
    with served() as there:
        templates = Templates(there)
        templates.freeze("Create")
        templates.deploy("desk", linked=True)
        there.wait(2.0)
        order(there, "StopVm", "desk")
        templates.freeze("Update")
        task = there.ask(lambda: there.vrm.StartVm(vrm_pb2.VmOrder(request_id="s", vm="desk")))
        there.wait(moment_s)
        failure(there)
        there.end(task)
        there.wait(25.0)
        if there.vms()["desk"].state != RUNNING:
            order(there, "StartVm", "desk")
        assert templates.outdated() == 0
        there.wait(5.0)
        check(there)
