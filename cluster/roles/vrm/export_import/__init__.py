"""Export and import of VMs between datacenters."""
