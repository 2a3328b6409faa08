"""Balancing of a cluster: settings, the planner, and its policies.

Loads change after VMs were placed, so hosts become overloaded or idle. The planner gets the
``state`` of one cluster, and returns migrations and hosts to switch on or off, each with a reason.
It carries out nothing, so the VRM and studies can both call it. Start with ``planner``;
``policies`` defines the parts that users can replace.
"""
