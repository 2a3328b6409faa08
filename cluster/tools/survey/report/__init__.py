"""Page of a survey."""
