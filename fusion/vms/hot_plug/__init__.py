"""Size of running VMs: hot plug of vCPUs, memory and network cards, and automatic scaling."""
