"""Server-side apply, and the owners of fields.

schema.py        which parts of a value merge, and which have one owner as a whole
fieldset.py      sets of fields, and their format in `managedFields`
fields.py        the fields of an object, and the fields in which two objects differ
manifest.py      prepares a manifest for the merge
merge.py         removes what has left a manifest, and merges the rest into the object
alternatives.py  fields that exclude each other
list_order.py    the order of a merged list
managers.py      records each write in `managedFields`, and finds conflicts
"""
