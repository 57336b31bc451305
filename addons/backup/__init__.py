"""Backups of objects and the data of their volumes with restic (docs/backups.md).

definitions.yaml   the kinds
model.py           their specs and states, as types
protocol.py        the tasks and results of movers, and the index of a backup
plain_data.py      converts these types from and to JSON
custom_objects.py  reads and writes the objects of the kinds
plan/              the next step of a Backup or a Restore. Pure.
controller.py      observes a Backup or a Restore, and executes its plan
observer.py        the informers
mover_logs.py      follows the progress and the results of movers
executor.py        the writes
schedules.py       the controller of BackupSchedules
mover/             the program in a mover pod, which runs restic
"""
