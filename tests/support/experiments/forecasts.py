"""Forecasts of the library, without the seconds that its new process needs for imports."""

from functools import partial
from unittest import mock

from cluster.api.worlds import forecasting
from cluster.tools.fault_forecast.program import answer
from tests.support.commands.single_role import result_alone


def forecast_of(dc, *fault, **options):
    """Call ``dc.forecast`` with a process that has already loaded the modules."""
    with mock.patch.object(forecasting, "_ask_program", partial(result_alone, answer)):
        return dc.forecast(*fault, **options)
