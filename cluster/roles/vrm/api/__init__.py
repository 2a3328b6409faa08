"""General service of the VRM for operators, and read-only views of its state.

Commands, metrics and invariants need a view across all capabilities, so this package lies above
them. ``service`` answers the requests that have no service of their own, and is the place to start.
``observation`` publishes an immutable view for metrics, and ``inspection`` serves invariants and
tests.
"""
