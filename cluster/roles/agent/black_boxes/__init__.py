"""Black box of the hosts of a process: it records changes, from which readers derive rows."""
