"""Parts that the drivers `uml` and `qemu` share: the network of virtual machines, and their processes."""
