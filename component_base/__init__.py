"""Code that several services share, and that no client needs."""
