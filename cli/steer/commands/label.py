"""`steer label`."""

from __future__ import annotations

from steer.edit.label_annotate import MetadataMap, build

EPILOG = """\b
Examples:
  steer label pod web-6n-x2x tier=front             add a label
  steer label pod web-6n-x2x tier=back --overwrite  change it
  steer label pod web-6n-x2x tier-                  remove it
  steer label pods -l app=web canary=true           on all matching pods
  steer label node n1 --list                        list the labels
"""

command = build(
    MetadataMap(
        verb="label",
        field="labels",
        one="label",
        done="labeled",
        help="Update the labels of one or more objects. Selectors use labels to find objects.",
        examples=EPILOG,
    )
)
