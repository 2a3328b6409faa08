"""State of a live datacenter on its machine: files, ports and processes.

The launcher, the actors and later commands are separate processes, and any of them may be killed.
They share addresses, process ids and active faults through files, which a command can read without
Ray and without the VRM. Start with ``run_state``; ``fault_registry`` records faults, and
``processes`` shuts a datacenter down.
"""
