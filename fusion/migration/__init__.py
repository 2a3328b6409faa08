"""Arithmetic of live migration: rounds, convergence, compression and forecasts.

The forecast of a migration is only reliable if it follows the same rules as the migration itself.
Both therefore use the state machine in ``precopy``, which is the place to start. No page is sent
from here: ``cluster.roles.agent.migration`` does that, and ``forecast`` runs the rounds in virtual
time. ``contention`` does so for migrations that share hosts. All times come from ``wire.Path``.
``result`` describes a completed migration.
"""
