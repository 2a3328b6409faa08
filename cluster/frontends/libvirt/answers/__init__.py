"""Results of the procedures that clients call."""
