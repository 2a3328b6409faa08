"""Tools for incidents: collection of the records of a run, and audit of the emulator.

These tools are needed most when a datacenter is broken or has ended, so they work from the files of
a run and do not need the VRM. ``collection`` gathers evidence, and ``audit`` checks the emulator's
own security. Both find their run through ``runs``; ``databases`` reads stores without changing
them.
"""
