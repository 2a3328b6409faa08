"""Guest memory: page groups, their contents, and the writes of guests."""
