"""Black boxes of hosts: their journals and files, and the rows that operators read."""
