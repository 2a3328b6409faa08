"""GPUs of hosts: passed through to one VM, or shared by several (white paper 3.3.3).

A VM that needs a GPU can run only on a host that has a free one, and VMs that share a GPU slow each
other down. ``spec`` describes the GPUs of a host, ``room`` counts those that hosts have and VMs
need, and ``sharing`` divides a GPU among its VMs.
"""
