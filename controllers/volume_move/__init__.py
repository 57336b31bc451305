"""Moves local volumes to another node, for `steer drain --move-volumes`. docs/design/0037 has the reasons."""
