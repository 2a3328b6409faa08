"""Protected VMs, guest clusters, services, the second site, and alarms."""
