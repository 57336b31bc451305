"""Copies volumes to other nodes, for `steer drain --move-volumes`. docs/design/0037 has the reasons."""
