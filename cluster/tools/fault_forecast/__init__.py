"""Forecast: the state of a running datacenter as the beginning of a simulation."""
