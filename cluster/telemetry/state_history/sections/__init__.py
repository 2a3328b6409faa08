"""Tables of a picture, a module each. A section asks the VRM for what has changed."""
