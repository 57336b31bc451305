"""`steer up --simulated`: a real control plane on the loopback interface, with simulated nodes. It needs no privileges.

state.py       the paths and the state file of such a cluster
ports.py       its block of ports
services.py    the identities and programs of its services
processes.py   their start and end
up.py          start and deletion
readiness.py   the wait at the end of a start
backup.py      backup and restore
nodes/         the service that plays all nodes
"""
