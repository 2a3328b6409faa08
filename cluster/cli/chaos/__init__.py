"""Command ``fusion chaos``: experiments, single faults, forecasts and surveys.

These modules turn options into runs, show their progress, and turn verdicts into text and exit
codes. The procedures are in ``cluster.tools.chaos``, ``cluster.tools.fault_forecast`` and
``cluster.tools.survey``, so that they work without a terminal. Start with ``command``, and follow
it to ``single_run``.
"""
