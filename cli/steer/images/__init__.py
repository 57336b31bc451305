"""From a directory to an image on the nodes, and to running pods (docs/design/0040-node-images.md)."""
