"""Drivers of a lab's machines behind one interface: `steer lab`.

driver.py        the interface
netns.py         network namespaces of this computer, which `steer up` makes as well
qemu.py          virtual machines with a stock distribution
uml.py           virtual machines with the programs of this computer
virtual.py       what qemu and uml have in common
ssh.py           machines that ssh reaches
simulated.py     nodes without containers, which `steer up --simulated` makes as well
supervised.py    what netns and simulated have in common
local.py         what all drivers but ssh have in common
description.py   the file of a lab
document.py      YAML with clear errors, and changes that keep its comments
"""
