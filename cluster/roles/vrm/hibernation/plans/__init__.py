"""Automatic hibernation and wake: by schedule, when idle, and at the request of a client.

Desktops and similar VMs are unused for much of the day, and many of them become due at the same
instant. This package finds the due VMs, and orders only as many at a time as arrays and hosts can
take. Start with ``schedule``. The plan of a VM is defined in ``fusion.settings.hibernation``.
"""
