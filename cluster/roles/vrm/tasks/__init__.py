"""Durable base of the VRM: its database, its tasks and its events.

The VRM can be killed at any instant, and must then finish or undo the work that was under way.
Capabilities therefore write their records to one transactional ``store``, and run long operations
as ``tasks``, which operators can watch and cancel. Start with those two modules; neither depends on
a capability.
"""
