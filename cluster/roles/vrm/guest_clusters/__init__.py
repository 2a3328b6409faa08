"""Guest clusters: their volumes at the launch, their roles, and planned takeovers."""
