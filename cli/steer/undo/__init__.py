"""`steer undo`.

history_client.py  calls the apiserver's history
selection.py       the changes that belong to the named ones
fact_reader.py     reads their versions and the current objects
plan.py            decides what is written, in which order, and what conflicts
restoration.py     which deleted objects are created again
reversal.py        takes an update back, and keeps later ones
proposal.py        leads from the plan to the outcome, for the command and the dashboard
executor.py        writes
volumes.py         says what is known about the data of claims
report.py          the tables
"""
