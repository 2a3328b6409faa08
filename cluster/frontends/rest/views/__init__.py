"""Messages of the VRM in the JSON of FusionCompute, one file for each resource."""
