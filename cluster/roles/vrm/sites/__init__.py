"""Groups of VMs that are replicated to another datacenter, and started there when it takes over.

Two sites have to agree on which of them serves a group, even if the line between them fails. This
package runs that protocol, whose rules are in ``fusion.policy.sites``, and starts and stops the VMs
accordingly. Start with ``roles`` and ``seats``. The data is copied by
``cluster.roles.vrm.site_replication``.
"""
