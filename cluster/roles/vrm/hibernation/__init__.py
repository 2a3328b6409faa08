"""Hibernation and wake of VMs, as the VRM orders and records them.

A hibernated VM needs no host, and keeps its memory in an image on its home array. The VRM has to
determine whether a host or the image has the VM, also after a failure midway. Start with
``orders``, then read ``procedure``. ``plans`` gives such orders without an operator.
"""
