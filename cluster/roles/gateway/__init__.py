"""Gateway: the role that runs the clients of VMs, and records their results.

Claims about downtime and lost data are credible only if they are measured from outside the hosts.
Clients here append entries to the ledgers of guests, follow VMs from host to host, and log the
outcome of every request. Start with ``gateway``, then read ``clients`` and ``guest_client``.
"""
