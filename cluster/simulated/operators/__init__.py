"""Random requests of operators, drawn from a seed."""
