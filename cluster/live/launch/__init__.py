"""Launcher: starts the processes of a live datacenter, supervises them, and ends them.

Some process has to exist before all roles and outlive their faults. The launcher is that process:
it connects to Ray, creates the actors, and acts as the power control of hosts. Start with
``launcher`` for the process, and ``launch`` for its steps. ``detached`` covers datacenters that
must survive the launcher's machine.
"""
