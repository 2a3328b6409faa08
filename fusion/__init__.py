"""The pure model of a virtualised datacenter: state and functions of state, no I/O and no clock.

The behaviour of hosts, VMs and policies is kept apart from processes and messages, so that the live
world, the simulated world and studies compute with the same code, and a test needs only inputs and
results. Callers pass in instants and random generators. Start with ``spec``, which describes a
datacenter, and ``fleet.fleet``, which advances its hosts.
"""
