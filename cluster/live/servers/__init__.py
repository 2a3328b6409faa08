"""Process that serves the REST interface on loopback."""
