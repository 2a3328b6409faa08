"""Fault-tolerant pairs on the hosts of a process: primaries, standbys, and their heartbeats."""
