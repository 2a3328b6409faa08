"""Software inside a VM: its processor demand, and the ledger that clients write to.

Guests run no real operating system. ``workload`` stands in for their programs, with a processor
demand over time. ``ledger`` is a small application to which clients append numbered entries, so
that downtime and lost data can be measured from outside; ``client_log`` derives these measures.
"""
