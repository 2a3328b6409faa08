"""Commands for the objects of a running datacenter: VMs, hosts, volumes, networks and others.

Operators use these commands for daily work. Each module has the subcommands for one kind of object,
or for one part of a large kind. They send requests and print the replies; decisions are left to the
VRM. ``hosts`` and ``vms`` show the pattern. Connections and tables come from
``cluster.cli.terminal``.
"""
