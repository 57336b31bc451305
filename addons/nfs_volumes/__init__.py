"""The CSI driver `nfs.steersman`: a directory on an NFS server for each volume, which all nodes can use at once.

It only creates and deletes the directories. The node agent mounts them like any `nfs` volume
(`nodeagent/volumes/persistent/source.py`). The driver has no state, and no process of its own: that of
`addons.local_volumes` serves it on a second socket.
"""
