"""Services: what users see of several VMs, and for how long they are without it."""
