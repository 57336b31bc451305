"""YAML and JSON text as plain data, with the position of every value. `text.py` is the entry."""
