"""The next step of a Backup or a Restore: `plan(run, observed) -> Plan`.

values.py          the input and the output
workspace.py       builds a plan: temporary objects, movers, timeouts, the status
claims.py          which claims a run has, and their groups
backup.py          the steps of a Backup
sources.py         offers the data of a claim to a mover
retention.py       which backups expire
restore.py         the steps of a Restore
staged_volumes.py  fills new volumes, and runs the user's check on them
placement.py       lets the scheduler place a volume as it would place the volume's pods
handover.py        gives the filled volumes to their claims
in_place.py        stops and starts the pods of claims that are replaced
mover_pod.py       the pods of movers and checks
"""
