"""The history of changes and deletions, which outlives the store's compaction (docs/design/0036-undo.md).

policy.py      which writes are recorded
recorder.py    queues them, and appends them in the background
segments.py    the keys and values in the store
log.py         appends, reads, trims and purges segments
visibility.py  which changes a user may see
"""
