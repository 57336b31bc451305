"""Operation of a cluster that exists, however its machines were provided.

cluster.py         the interface
resolution.py      from `--name` and the context to a cluster, or a refusal
choice.py          its decision (pure)
installed.py       the cluster of which this machine is a part: `steer init`, `steer join`
namespace_lab.py   a lab of `steer up`
simulated_lab.py   a cluster of `steer up --simulated`
remote_lab.py      a lab of virtual machines, or of machines that ssh reaches
checks.py          the checks of `steer doctor` that they share
commands/          `steer status`, `backup`, `addons`, `certificates`, `doctor`, ...
"""
