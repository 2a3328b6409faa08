"""The console's server and its pages."""
