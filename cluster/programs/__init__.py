"""Real programs in emulated VMs: the supervisor that owns their processes, and its clients.

The supervisor is a process beside the emulator, with namespaces of its own. It follows the facts
that agents publish about guests, and starts, stops and kills programs accordingly. Roles never
import this package. ``docs/internals/launched-runs.md`` describes its interfaces.
"""
