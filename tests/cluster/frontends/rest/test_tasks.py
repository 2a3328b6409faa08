"""Tasks in the words of FusionCompute."""

import pytest

from cluster.frontends.identities import Urns
from cluster.frontends.rest.views.tasks import task_view
from cluster.rpc.v1 import vrm_pb2

URNS = Urns("lab")


@pytest.mark.parametrize(
    ("kind", "entity", "kind_of_object"),
    [
        ("host.reboot", "cna-01", "hosts:cna-01"),
        ("vm.start", "i-00000001", "vms:i-00000001"),
        ("volume.create", "vol-00000017", "volumes:vol-00000017"),
        ("template.deploy", "golden", "vms:i-F"),
        ("vm.deploy", "web", ""),
    ],
)
def test_names_the_object(kind: str, entity: str, kind_of_object: str):
    urn = task_view(URNS, vrm_pb2.Task(kind=kind, entity=entity), str, {})["entityUrn"]
    assert urn.removeprefix(URNS.site).strip(":").startswith(kind_of_object)


def test_cancelled_tasks_have_failed_and_are_complete():
    task = vrm_pb2.Task(
        status=vrm_pb2.TASK_STATUS_CANCELLED, progress_percent=40, reason="cancelled by the user"
    )
    view = task_view(URNS, task, str, {})
    assert (view["status"], view["cancelled"], view["progress"]) == ("failed", True, 100)
    assert view["reasonDes"] == "cancelled by the user"
