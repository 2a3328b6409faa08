"""Parties of a datacenter. The same code runs live and simulated."""
