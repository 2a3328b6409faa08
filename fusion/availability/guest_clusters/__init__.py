"""Guest clusters: VMs that serve clients from one shared volume."""
