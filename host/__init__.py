"""A computer as a machine of a cluster.

    plan/                  the settings of a cluster, and the identities and programs that follow from them
    init.py, membership/   the first machine, and how others join; tokens; members of the store
    startup.py, services/  the start of the services, and what keeps them running: systemd or supervisor
    runtime/               the container runtime of a node, its images and registries
    requirements.py        what a computer must have
    doctor/                the checks of `steer doctor` and of the preflight
    deadline.py            deadlines that follow the progress of a slow machine
    certificates.py        CAs, identities and client configurations
    settings.py, lock.py   its settings, and one command at a time that changes them
    data_directory/        its data on another disk
    recovery/              the accidents of a machine, and their repair in place
    restart.py, reset.py
    backup_parts.py        the parts of every backup; backup.py has the places of a machine
    load_balancers.py      addresses for Services of the type LoadBalancer
    addons/                ingress, metrics and dashboard, also for `lab/`
    commands/              `steer init`, `join`, `token`, `start`, `restart`, `recover`, `reset`, `addons`

`lab/` puts many such machines on one computer.
"""
