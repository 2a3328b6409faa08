"""Rules for alarms: thresholds of measured values, and receivers outside the datacenter.

A value that varies around its limit must not raise and clear an alarm again and again, so
``thresholds`` applies hysteresis. ``receivers`` defines the addresses to which alarms can be sent.
Neither stores or delivers anything: the VRM stores alarms, and ``cluster.telemetry.notifications``
delivers them.
"""
