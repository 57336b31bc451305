"""The description of a cluster, and the plan of each machine that follows from it. Pure.

    cluster_settings.py   every setting, with its default and its flag
    timers.py             heartbeats, grace periods and elections
    identities.py         the certificates and client configurations of a machine
    control_plane.py      the programs of a control plane
    node.py               the programs of a node

Labs, installed machines and Compose differ only in the machines and paths that they pass in.
"""
