"""Pictures of a datacenter over time, as the console shows them and as runs store them."""
