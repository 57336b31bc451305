"""Checks of a machine and of a running cluster, for `steer doctor` and the preflight of `up`, `init` and `join`.

finding.py          the result of a check
machine_checks.py   the list of what a machine must have; kernel.py reads its modules and cgroups
trials.py           the checks of that list that import the services, and start a container
installation.py     a machine of a cluster: its address, services, certificates and disk
cluster_checks.py   the order of the checks of a running cluster
probe_objects.py    the pods that try the data path, with their scripts
probes.py           creates these pods, waits for them and deletes them
clocks.py           measures the clocks of the nodes
diagnosis.py        from the results of the probes to causes and remedies
"""
