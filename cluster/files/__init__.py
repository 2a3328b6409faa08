"""Files that users write, import and read."""
