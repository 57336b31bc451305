"""The actions of the dashboard that concern more than one stored object.

permissions.py  the actions and kinds that the pages offer to their user
creation.py     creates objects from manifests
undo.py         lists the latest changes, and takes one back
"""
