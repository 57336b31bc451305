"""The service that plays all nodes of a simulated cluster, with the reports of `steersman.testing`'s fake nodes.

power.py        the nodes that are on, by the state file
status.py       the status of nodes and pods (pure)
node_sync.py    registration and heartbeats
pod_sync.py     the start, end and deletion of pods
volumes.py      volumes without data for claims
agent.py        the node agents' port, which refuses logs and exec
bootstrap.py    the wiring
"""
