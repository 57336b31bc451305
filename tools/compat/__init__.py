"""Compares the working tree with every release; `__main__.py` has the commands."""
