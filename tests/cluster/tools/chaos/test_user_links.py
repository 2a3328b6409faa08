"""Links between hosts and users, in a datacenter without clients."""

from dataclasses import replace

from cluster.tools.chaos.observation.user_links import UserLinks
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import ENDS, FaultKind
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from tests.support.experiments.lab_experiments import LAB
from tests.support.worlds.quiet_runs import described


def test_a_cut_ends_although_its_record_gets_another_length():
    datacenter = described(LAB)
    cut = Fault(
        kind=FaultKind.PARTITION,
        targets=("h1",),
        at_s=2.0,
        lasts_s=0.0,
        parameters=LinkFault(peers=("gateway",)),
    )
    spans = [FaultSpan(cut, 2.0)]
    links = UserLinks(lambda: spans, lambda: datacenter)
    links.read()
    spans[0] = FaultSpan(replace(cut, lasts_s=10.0), 2.0, ended_s=12.0)
    assert links.cut_hosts(0.0, 30.0) == {"h1": [(2.0, 12.0)]}


def test_an_unused_gateway_is_drawn_only_if_it_is_named():
    parties = Parties.of(described(LAB))
    assert "gateway" not in candidates(Selector(count=1), ENDS, parties)
    assert "gateway" in candidates(Selector(names=("gateway", "h1"), count=1), ENDS, parties)
