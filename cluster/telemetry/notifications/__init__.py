"""Delivery of alarms to receivers outside the datacenter, by a process of its own.

A receiver can be slow or down, and that must neither delay the VRM nor lose an alarm. So delivery
follows the VRM's stream of ``changes`` from outside, and repeats each until it is accepted. Start
with ``forwarding``; ``webhook`` and ``syslog`` implement the interface in ``receiver``.
"""
