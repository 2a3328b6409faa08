"""Programs that work on a datacenter, or on its runs."""
