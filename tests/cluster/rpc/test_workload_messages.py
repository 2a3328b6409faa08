"""Workloads cross the wire as they are."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.rpc.convert import workload_from_message, workload_to_message
from fusion.errors import InvalidInput
from fusion.spec import Trace


@given(st.lists(st.floats(0, 100), min_size=1))
def test_a_trace_keeps_its_fractions(samples: list[float]) -> None:
    trace = Trace.of(samples, 300.0, "traces/web-01")
    message = workload_to_message(trace)
    assert workload_from_message(message) == trace
    # Older peers read the whole percentages.
    assert list(message.trace.percents) == [round(sample) for sample in samples]


def test_exact_samples_are_as_many_as_the_others() -> None:
    message = workload_to_message(Trace.of([0.5, 1.5], 300.0))
    message.trace.exact.append(2.5)
    with pytest.raises(InvalidInput):
        workload_from_message(message)
