"""Backups of objects and the data of their volumes with restic (docs/backups.md).

definitions.yaml   the kinds
model.py           their fields, and the tasks and results of movers, as types
plan.py            the decisions: groups of claims, selection, order, retention. Pure.
backups.py         the controller of Backups
restores.py        the controller of Restores
schedules.py       the controller of BackupSchedules
sources.py         offers the data of a claim to a mover
custom_objects.py  reads and writes the objects of the kinds
workspace.py       the temporary objects of one Backup or Restore
mover_pod.py       the pod of a mover
mover/             the program in that pod, which runs restic
"""
