"""Windows and macOS: a user's laptop, the imitation of macOS, and the skipping of other tests."""
