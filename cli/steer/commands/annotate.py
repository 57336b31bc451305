"""`steer annotate`."""

from __future__ import annotations

from steer.edit.label_annotate import MetadataMap, build

EPILOG = """\b
Examples:
  steer annotate deploy/web owner="the shop team"
  steer annotate deploy/web owner="the cart team" --overwrite
  steer annotate deploy/web owner-
  steer annotate pods --all checked=2026-11-20
"""

command = build(
    MetadataMap(
        verb="annotate",
        field="annotations",
        one="annotation",
        done="annotated",
        help="Update the annotations of one or more objects. Annotations hold arbitrary text.",
        examples=EPILOG,
    )
)
