"""Models of the protocols between hosts, arrays and VRM, and a search of all their schedules.

``docs/internals/protocol-models.md`` explains how to read and change them.
"""
