"""Rules of nodes."""
