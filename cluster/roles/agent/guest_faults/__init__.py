"""Detection of guests that hang or have crashed."""
