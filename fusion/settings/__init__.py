"""Settings of each capability, from which ``fusion.spec`` builds VMs, hosts and datacenters.

Each module has the values that a user can choose for one capability, with their defaults and
limits. They lie below the specification, so that it depends on none of the models that act on it,
and a process can read a datacenter without loading those.
"""
