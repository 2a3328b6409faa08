"""What users do on their laptops, on every system. On Linux, these tests imitate macOS."""
