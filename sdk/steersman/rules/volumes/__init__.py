"""Rules of persistent volumes."""
