"""Delivery of alarms to receivers outside the datacenter, by a process of its own."""
