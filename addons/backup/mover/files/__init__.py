"""The files of a volume, on their way to and from a snapshot of restic.

`restic restore` 0.14 fills holes, and ignores errors with modes and attributes. So a restore takes the content from
`restic dump`, and everything else from a listing, which is a file beside the volume's directory in the same snapshot.

listing.py       the metadata of each file, and its stored format
tree.py          reads the metadata from a directory
archive.py       reads the output of `restic dump`
read_back.py     compares a new snapshot with the volume
capacity.py      the size of a volume that holds the files. Pure.
extraction.py    creates the files, and compares them with the listing
restic_trees.py  makes a listing for a snapshot that has none
"""
