"""Machines of the driver `qemu`.

images.py        disk images: Debian from mmdebstrap, or a user's cloud image
software.py      Steersman in a machine, in the version of this computer
first_boot.py    name, address and ssh key of a machine: systemd's credentials, or cloud-init
command_line.py  QEMU's arguments
accelerator.py   KVM where it works, otherwise emulation
monitor.py       QMP: pause, resume, state
rootless.py      a user namespace, for labs of users other than root
"""
