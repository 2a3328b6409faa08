"""Memory of overcommitted hosts: frames, the cost for guests, and reads from swap files."""
