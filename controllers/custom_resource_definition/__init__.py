"""Custom resources.

informers.py    an informer for each custom kind, for the controllers that act on all kinds
cleanup.py      deletes the objects of a definition that is being deleted
"""
