"""Decisions about a datacenter: placement, migration, failover, balancing and takeovers.

Each decision is a pure function of recorded state. The VRM gathers the inputs and carries out the
result, and studies call the same functions without a VRM. A decision can thus be tested with a
table of inputs. Start with ``snapshot`` and ``placement``; ``active_standby`` and ``sites`` have
the rules of two protocols.
"""
