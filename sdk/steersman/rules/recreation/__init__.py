"""Saved objects that are created again: by an undo, by a restore, or from an export.

manifest.py     kinds, names and pod templates of objects as plain data
fields.py       the values that a new object gets
order.py        the order of creation
claim_users.py  the objects that must not start without the data of a claim
comparison.py   the differences between a saved and a stored object

`_client/recreator.py` writes them.
"""
