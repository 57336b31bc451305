"""Data of the dashboard and the terminal interface: live rows, explanations and changes.

live_kinds.py     objects that are looked at, kept current by one watch for each kind
tables.py         rows of any kind, with the columns of `steer get`
cluster.py        kinds and namespaces
overview.py       what needs attention
workloads.py, nodes.py, network.py, storage.py
                  the pages made for them; summaries.py sends only what changes, groups.py keeps what belongs together
entrances.py      the ways from outside to Services
replicas.py       the pods behind something as a picture
object_pages.py   one object: its manifest, why, tree, timeline, and changes
containers.py     logs, commands, and usage

Requests and responses are the messages of steersman.dashboard.v1.
"""
