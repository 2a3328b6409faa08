"""Completion of commands in bash, zsh and fish.

Each Tab starts a new process, and importing even one command would take longer than a Tab may. So
this package reads the commands from ``commands.json``, which ``scripts/write_completion_table.py``
writes, and imports gRPC only for names in a running datacenter. Start with ``answer``; ``shells``
has the scripts that call it.
"""
