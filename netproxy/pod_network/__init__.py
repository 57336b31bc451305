"""Routes to the pods of other nodes, directly or through a tunnel. Begin with `paths.py`."""
