"""Power that is assumed for hosts by the class of their processors."""

import pytest

from cluster.files.importers.processors import class_of
from fusion.hosts.compute.power_classes import CLASSES, assumed_watts, is_class
from fusion.hosts.cpu_models import has_all_of

GIB = 1 << 30


def test_a_skylake_server_with_much_memory_draws_185_to_400_watts():
    """32 cores at 0.9 and 7.7 W, and 0.39 W for each of 512 - 32 × 3.4 = 403.2 GiB."""
    watts = assumed_watts("skylake", 32, 512 * GIB)
    memory = 0.39 * 403.2
    assert watts[0] == pytest.approx(28.8 + memory, abs=0.05) == pytest.approx(185, abs=2)
    assert watts[-1] == pytest.approx(246.4 + memory, abs=0.05) == pytest.approx(400, abs=5)
    assert watts[5] == pytest.approx(watts[0] + 0.42 * (watts[-1] - watts[0]), abs=0.1)


def test_little_memory_saves_nothing():
    assert assumed_watts("genoa", 64, 16 * GIB) == assumed_watts("genoa", 64, 96 * GIB)


def test_power_rises_with_the_load_for_each_class():
    for name in CLASSES:
        watts = assumed_watts(name, 16, 64 * GIB)
        assert len(watts) == 11
        assert list(watts) == sorted(set(watts))
        assert has_all_of(name, "nehalem") or has_all_of(name, "naples")


def test_an_unknown_class_has_no_power():
    assert assumed_watts("kunpeng920", 64, 256 * GIB) == ()
    assert not is_class("")


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Intel(R) Xeon(R) CPU           X5570  @ 2.93GHz", "nehalem"),
        ("Intel(R) Xeon(R) CPU X5650 @ 2.67GHz", "westmere"),
        ("Intel(R) Xeon(R) CPU E7- 4870 @ 2.40GHz", "westmere"),
        ("Intel(R) Xeon(R) CPU E5-2670 0 @ 2.60GHz", "sandybridge"),
        ("Intel(R) Xeon(R) CPU E5-2680 v2 @ 2.80GHz", "ivybridge"),
        ("Intel(R) Xeon(R) CPU E5-2630 v3 @ 2.40GHz", "haswell"),
        ("Intel(R) Xeon(R) CPU E7-8890 v4 @ 2.20GHz", "broadwell"),
        ("Intel(R) Xeon(R) Gold 6142 CPU @ 2.60GHz", "skylake"),
        ("Intel(R) Xeon(R) Silver 4210R CPU @ 2.40GHz", "cascadelake"),
        ("Intel(R) Xeon(R) Gold 6338N CPU @ 2.20GHz", "icelake"),
        ("Intel(R) Xeon(R) Platinum 8380HL CPU @ 2.90GHz", "cascadelake"),
        ("Intel(R) Xeon(R) Platinum 8480+", "sapphirerapids"),
        ("INTEL(R) XEON(R) GOLD 6548Y+", "emeraldrapids"),
        ("Intel(R) Xeon(R) 6787P", "graniterapids"),
        ("AMD EPYC 7551P 32-Core Processor", "naples"),
        ("AMD EPYC 7F52 16-Core Processor", "rome"),
        ("AMD EPYC 7543 32-Core Processor", "milan"),
        ("AMD EPYC 9654 96-Core Processor", "genoa"),
        ("AMD EPYC 9755 128-Core Processor", "turin"),
        ("Sapphire Rapids", "sapphirerapids"),
        ("Kunpeng-920", ""),
        ("Intel(R) Xeon(R) 6780E", ""),
        ("Intel(R) Core(TM) i7-8700 CPU @ 3.20GHz", ""),
        ("AMD Opteron(tm) Processor 6376", ""),
        ("", ""),
    ],
)
def test_processors_tell_their_class(name, expected):
    assert class_of(name) == expected
