"""Published sets of VM traces: their sizes, lifetimes and loads in one form."""
