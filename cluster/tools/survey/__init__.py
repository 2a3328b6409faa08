"""Survey: which failures break services, found by simulating them all."""
