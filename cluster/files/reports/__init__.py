"""Parts of all HTML reports: page, tables and charts.

Experiments, surveys, branches and studies all write reports, which should look alike and open
without a network. Their common parts are here, and the content of each report stays with its tool.
Start with ``page``, the frame around the ``tables`` and ``charts`` of a report.
"""
