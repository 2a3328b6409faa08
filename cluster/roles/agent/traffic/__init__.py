"""Requests that VMs send to each other, and their answers.

These requests show whether VMs still reach each other during faults, migrations and changes of the
network. A call for each would cost too much, so those of one instant for one process travel in a
``batch``. Start with ``senders``, then ``receivers``. Whether a request passes is decided in
``cluster.roles.agent.networks``.
"""
