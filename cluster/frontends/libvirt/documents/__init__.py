"""XML documents that clients read and write."""
