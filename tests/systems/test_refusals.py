"""Refusals of what a system cannot do: before anything starts, in one line with the way out."""

import sys

import pytest

from tests.support.systems.laptop import WINDOWS, only_on_windows
from tests.systems.estates import HOST_DIES, TINY

pytestmark = pytest.mark.live

WAY_OUT = "run fusion in WSL 2" if WINDOWS else "run fusion in a Linux VM"

ARRAYS = [
    {"name": name, "datastores": [{"name": datastore, "capacity": "1TiB"}]}
    for name, datastore in (("san", "ds-1"), ("SAN", "ds-2"))
]


@pytest.fixture(autouse=True)
def files(laptop):
    laptop.write("tiny.yaml", TINY)
    laptop.write("dies.yaml", HOST_DIES)


@pytest.mark.parametrize(
    ("line", "feature"),
    [
        ("up etcd", "real programs"),
        ("up etcd --run-programs --world simulated", "real programs"),
        ("exec -- ls", "real programs"),
        ("up tiny.yaml --netns", "network namespaces"),
        ("chaos run dies.yaml --world live --netns", "network namespaces"),
        ("up tiny.yaml --ray-address 127.0.0.1:1", "Ray clusters"),
        ("down --ray-address 127.0.0.1:1", "Ray clusters"),
        ("sim tiny.yaml --for 1m --seeds 1..2 --ray-address auto", "Ray clusters"),
        pytest.param("up tiny.yaml --libvirt", "libvirt", marks=only_on_windows),
    ],
)
def test_a_feature_of_linux_is_refused(laptop, line, feature):
    message = laptop.refusal(*line.split())
    assert f"{feature} need Linux" in message
    assert WAY_OUT in message
    assert list(laptop.home.glob("*")) == []


@pytest.mark.skipif(sys.platform != "linux", reason="only the imitation can hide Ray")
@pytest.mark.parametrize("line", ["up tiny.yaml --world live", "chaos run dies.yaml --world live"])
def test_the_live_world_needs_ray(laptop, line):
    laptop.remove_ray()
    assert "Ray is not installed" in laptop.refusal(*line.split())


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        (
            "vms: [",
            f"storage: {{arrays: {ARRAYS}}}\nvms: [",
            "array SAN and array san",
        ),
        ("}]\nvms: [", "}, {name: H1, cores: 8, memory: 8GiB}]\nvms: [", "host H1 and host h1"),
        pytest.param("tiny", "aux", "aux is a device", marks=only_on_windows),
        pytest.param("h{}", "com{}.example.org", "com1 is a device", marks=only_on_windows),
    ],
    ids=["arrays", "hosts", "datacenter-device", "host-device"],
)
def test_a_launch_refuses_names_whose_files_would_be_confused(laptop, old, new, cause):
    laptop.write("odd.yaml", TINY.replace(old, new))
    laptop.fusion("validate", "odd.yaml")
    assert cause in laptop.refusal("up", "odd.yaml", "--world", "simulated")
    assert list(laptop.home.glob("*")) == []


def test_names_must_differ_from_earlier_ones_in_more_than_case(laptop):
    laptop.fusion("up", "tiny.yaml", "--world", "simulated", "--detach")
    laptop.fusion("state", "save", "before")
    assert "state before and state Before" in laptop.refusal("state", "save", "Before")
    assert "host H1 and host h1" in laptop.refusal("host", "add", "H1")
    laptop.fusion("down")
    laptop.write("other.yaml", TINY.replace("tiny", "Tiny"))
    assert "datacenter tiny and datacenter Tiny" in laptop.refusal("up", "other.yaml")


@only_on_windows
def test_secrets_lie_in_the_profile_or_the_user_is_told(laptop):
    source = "from cluster.live.run.run_state import usual_home; print(usual_home())"
    assert laptop.python(source).strip() == rf"{laptop.variables['LOCALAPPDATA']}\fusion"
    laptop.variables["USERPROFILE"] = str(laptop.temporary)
    if laptop.home.is_relative_to(laptop.variables["LOCALAPPDATA"]):
        pytest.skip("the folder of this test is in the profile")
    launch = laptop.start("fusion", "up", "tiny.yaml", "--world", "simulated", "--detach")
    launch.end()
    assert "is outside your profile" in launch.err
    (finding,) = laptop.json("audit", code=1)["findings"]
    assert "is outside your profile" in finding["text"]
    laptop.fusion("down")


def test_a_reader_that_goes_away_is_no_error(laptop):
    command = laptop.start("fusion", "docs", "file-keys")
    command.process.stdout.close()
    assert command.process.stderr.read() == b""
    assert command.process.wait() == 0
