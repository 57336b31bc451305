"""`steer cordon`."""

from __future__ import annotations

from steer.drain.cordon import build

EPILOG = """\b
Examples:
  steer cordon n1
  steer cordon -l rack=r2
"""

command = build("cordon", "Mark nodes as unschedulable. Running pods stay.", EPILOG, unschedulable=True)
