"""Physical hosts: states, processors, memory and devices.

This package defines the hardware that VMs compete for, with a subpackage for each resource. It
computes the share that a VM gets on its host; ``fusion.policy`` chooses the host, and
``fusion.fleet`` combines the resources over time. Start with ``states``, the table of all
transitions of a host.
"""
