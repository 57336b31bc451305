"""The released name of `lab.virtual.relay`."""

import runpy

from lab.virtual.relay import CONNECT_S

__all__ = ["CONNECT_S"]

if __name__ == "__main__":
    runpy.run_module("lab.virtual.relay", run_name="__main__")
