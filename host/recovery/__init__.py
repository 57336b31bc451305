"""`steer recover`: repairs a machine in place, and keeps its objects, volumes and images.

    accidents.py        the states that need a repair, each with its command
    observation.py      reads the facts that they follow from
    repair.py           certificates, a changed address, a member that joins the store again
    new_store.py        a cluster of one, from the machine's own data or from a backup
    store_directory.py  the saved copy, and the replacement of the store's files
    downtime.py         stops the services before a repair, and starts them after it
    quorum.py           waits for the store, but not for a majority that is gone
    volumes.py          volumes that the objects do not know

docs/design/0039-recovery.md has the reasons.
"""
