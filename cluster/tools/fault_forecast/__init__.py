"""Forecast of a fault: its effects, simulated from the present state of a datacenter.

Before operators inject a fault, they want to know which VMs and services it would stop. The
datacenter file is out of date by then, so this package reads the present state from the VRM, and
launches a simulation of that. The running datacenter is not changed. Start with ``forecast``, then
read ``present``.
"""
