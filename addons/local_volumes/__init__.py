"""The CSI driver `local.steersman`: volumes on the disk of a node, with real sizes, growth, snapshots and clones.

    pool.img                   sparse file, in it one XFS, mounted at pool/
    limit.json                 the size of the pool, if the file has headroom for temporary snapshots
    pool/volumes/ID/image      a volume: a file system, or a raw block device
    pool/volumes/ID/record     its name, size and kind, as JSON
    pool/snapshots/ID/...      the same for snapshots, which share blocks with their volumes (reflink)
    pool/deleted/KEY/...       the same for deleted volumes whose data is kept, with a tombstone
    pool/outgoing/, incoming/  the same for volumes that move: snapshots on their node, the copy on the other one
    nfs/                       mount points of `addons.nfs_volumes`, which this process serves too

A staged volume is a loop device on its image. docs/design/0018 has the reasons.
"""
