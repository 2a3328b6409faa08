"""Physical hosts: states, processors, memory and devices."""
