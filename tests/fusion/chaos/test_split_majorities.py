"""Majorities that a partition of an experiment may have split."""

import pytest

from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.spec import Experiment, PlannedFault, Selector
from fusion.chaos.experiment.split_majorities import split_majorities
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut


@pytest.mark.parametrize(("probes", "split"), [("abc", []), ("ab", ["store"]), ("", ["store"])])
def test_probes_of_real_programs_measure_their_quorum(probes, split):
    planned = PlannedFault("cut", FaultKind.PARTITION, 1, 5, Selector(), None, LinkCut())
    observed = ObservedFault("cut", "partition", ("h1",), ("h2", "h3"), 1, 6, observed=True)
    found = split_majorities(
        Experiment("cut", "", "demo", 10, (planned,)),
        [ServiceSpec("store", (ServiceGroup(GroupKind.MAJORITY, "*", ("a", "b", "c"), 2),))],
        Run((), {}, faults=(observed,)),
        host_of={},
        probes=set(probes),
    )
    assert list(found) == split
