"""Clones of VMs, and templates: orders, requests to arrays, and protection of images."""
