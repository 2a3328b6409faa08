"""VMs: states, rules for their specifications, and their guests.

Files, commands, the VRM and agents must agree on which VMs are valid, and on the steps that a VM
can take. Both are defined once: ``states`` has the table of transitions, and ``rules`` the rules
for specifications. Running VMs are rows in ``fusion.fleet``; the software inside them is modelled
in ``guest``.
"""
