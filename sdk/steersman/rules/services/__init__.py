"""Rules of Services."""
