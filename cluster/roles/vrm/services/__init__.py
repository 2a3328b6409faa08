"""Services of the datacenter file: their states, and alarms about those that are down."""
