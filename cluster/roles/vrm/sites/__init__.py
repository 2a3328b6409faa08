"""Groups of VMs that are replicated to another datacenter, and started there when it takes over."""
