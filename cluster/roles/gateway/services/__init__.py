"""Measurement of the services of the datacenter file.

The gateway has the clients, so it can measure while the VRM is away. All views show its result:
the VRM gets reports for status, alarms and metrics, and experiments and the console read its
history. Start with ``measurement``; the rules are in ``fusion.availability.services``.
"""
