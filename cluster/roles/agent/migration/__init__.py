"""Live migration between two agents.

Memory travels directly from host to host, and exactly one of the two must have the VM afterwards,
whichever party fails on the way. The VRM only requests a migration and records its outcome. Start
with ``outgoing``, which can be read from top to bottom.

The source (``outgoing``) offers the VM, sends its memory in rounds (``rounds``, ``pages``) over one
call (``stream``), freezes the guest and sends the rest. The destination (``incoming``) checks the
memory and calls the VM's home array (``handover``), whose decision commits the migration: it
resumes the guest, or drops its copy. Without an answer from the destination, the source calls the
array too, and reclaims the VM or drops it.
"""
