"""The client of the addon `backup`.

runs.py           creates a Backup or a Restore, and follows it
in_place.py       a restore in place and its undo, with a plan and a question
in_place_plan.py  the text of that plan
saved_claims.py   the backups that have the data of claims
"""
