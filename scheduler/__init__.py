"""The scheduler: selects a node for each pending pod, and explains its decisions.

`event_handlers` turn the apiserver's watch events into changes of the `columns` (the cluster as NumPy arrays over
nodes) and of the queue. `loop` runs one scheduling attempt after the other; `core` filters and scores all nodes at once
with the profile's `plugins`. `binding` writes the result to the apiserver while the next decision is made.
"""

from steersman import deprecated

deprecated.install(__name__)
