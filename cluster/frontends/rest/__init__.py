"""REST interface for programs that were written for FusionCompute."""
