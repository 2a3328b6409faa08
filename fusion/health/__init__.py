"""Health of a datacenter: one definition for the console, ``fusion status`` and reports.

Each of them reads other sources, and they must not contradict each other. ``verdict`` judges one
instant from services, clients, VMs, hosts and alarms. ``accounts`` explains what users have lost
over time, and ``faults`` finds the fault that led to it.
"""
