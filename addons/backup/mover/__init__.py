"""The program in a mover pod. It performs one task with restic, and prints its progress and its result.

program.py    the entry point
tasks.py      the tasks, and the layout of a backup in the repository
restic.py     the program restic; restic_errors.py reads its errors
volumes.py    saves and restores the data of a claim
files/        the listing of a volume's files, and the checks against it
objects.py    reads the objects of a cluster, and creates them again
contents.py   describes a backup to the controller of a restore. Pure.
selection.py  which objects are saved, and which are restored. Pure.
"""
