"""`python -m steer.dashboard`, the command that stored Deployments have for `python -m addons.dashboard`."""

import runpy

runpy.run_module("addons.dashboard", run_name="__main__")
