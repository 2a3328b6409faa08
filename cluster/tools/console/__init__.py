"""Console: a page that shows a datacenter live, and recorded runs.

Failovers and migrations are easier to follow on a page than in tables. This package is the server
of that page, whose files are in ``page``. Live and recorded datacenters are both shown from
``cluster.telemetry.state_history``. Start with ``server`` or ``recorded``; ``dispatcher`` handles
the requests of the page.
"""
