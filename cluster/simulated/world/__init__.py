"""Processes, power and disks of a simulated datacenter.

This package does for a simulation what Ray and the launcher do for a live datacenter: it starts
roles with their seams, and kills them. A killed ``process`` is disconnected before its tasks are
cancelled, so that no cleanup takes effect, as in a real crash. Start with ``world``.
"""
