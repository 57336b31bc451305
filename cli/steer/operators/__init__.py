"""Operators: the files of a new one, and the objects that run one in a cluster."""
