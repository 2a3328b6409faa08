"""Division of the tests into suites, and the program that runs a suite.

All tests together take hours on two cores. Markers therefore decide which of them ``make test``,
``make test-long`` and ``make test-nightly`` run; ``selection`` has the rule. A plain
``pytest`` runs the same cases as ``make test``.
"""
