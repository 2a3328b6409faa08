"""Routes of the REST interface, one file for each resource."""
