"""`steer users`.

accounts.py    a person as a service account and its bindings
namespaces.py  a namespace with quota and pod security
files.py       the files that a person gets
executor.py    reads and writes the cluster
"""

NAMESPACE = "steersman-users"
USER_PREFIX = f"system:serviceaccount:{NAMESPACE}:"
