"""VMs: states, rules for their specifications, and their guests."""
