"""Forecasts of the library, without the seconds that its new process needs for imports."""

import json

from cluster.api.handles.faults import _wanted
from cluster.api.handles.forecasts import Forecast
from cluster.api.operations.present_state import checked_fault, read
from cluster.tools.fault_forecast.document import document_of
from cluster.tools.fault_forecast.forecast import forecast
from cluster.tools.fault_forecast.running import present_with
from fusion.chaos.splits.ends import pairs_of
from tests.support.commands.single_role import result_alone


def forecast_of(dc, kind, *targets, duration=None, **options):
    """Return what ``dc.forecast`` does, from a process that has already loaded the modules."""
    wanted = _wanted(dc._driver, kind, targets, duration, options)

    async def question(connection):
        running, fault = connection.deployment.spec(), await checked_fault(connection, wanted)
        reading = await read(
            connection.network,
            switched=running.network is not None,
            pooled=bool(running.pools),
            pairs=pairs_of(running),
            guests=await connection.deployment.guest_record(),
        )
        active = await connection.faults.under_way(examined=False)
        return present_with(running, reading, active), fault

    document = document_of(result_alone(forecast, *dc._driver.do(question)))
    return Forecast(json.loads(json.dumps(document)))
