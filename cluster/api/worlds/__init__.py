"""Drivers, which run operations in a world: in virtual time, or over real ports.

Handles know only the interface in ``driver``. ``simulation`` owns a world in this process, and
``remote_driver`` reaches one that other processes run. ``simulating`` and ``launching`` begin them.
"""
