"""`steer uncordon`."""

from __future__ import annotations

from steer.drain.cordon import build

EPILOG = """\b
Examples:
  steer uncordon n1
  steer uncordon -l rack=r2
"""

command = build("uncordon", "Mark nodes as schedulable.", EPILOG, unschedulable=False)
