"""Clusters with many nodes on one machine, for experiments and tests.

A lab consists of a network namespace for the control plane (the fabric), and one per node, linked to the fabric. The
host's network is not changed. Each machine also has its own PID, mount and UTS namespaces, so stopping its first
process removes everything except its files.

    layout.py        names, paths and addresses (pure)
    state_file.py    size and settings of a lab, for later commands
    network.py       network namespaces and links
    uplink.py        user-mode networking to registries and the internet
    registry.py      a registry for pushes, and a pull-through cache
    services.py      the services of each machine
    machines/        process trees and power state
    cloud/           the cloud provider: machines, routes and load balancers
    certificates.py  CAs, identities and client configurations
    up.py, down.py   start and deletion of a lab
    drivers/         `steer lab`: one interface for namespaces, virtual machines and ssh
    qemu/, uml/      virtual machines, and in virtual/ the parts that they share
    simulated/       a cluster without containers or privileges
    remote/          clusters of machines that ssh reaches
    commands/        `steer up` and `steer lab`; `operations/` has the commands for clusters that exist
"""
