"""The kernel's NFS server in a `DebianMachine`, without the daemons of nfs-kernel-server."""

from __future__ import annotations

from tests.support.uml.debian import ADDRESS

EXPORTED = "/run/exported"
# NFSEXP_FSID, NFSEXP_NOSUBTREECHECK and NFSEXP_INSECURE_PORT; NFSEXP_ROOTSQUASH.
_FLAGS, _ROOT_SQUASH = 0x2402, 0x4


def export(*, root_squash: bool = False) -> str:
    """Return the command that exports `EXPORTED` as "/", or changes the export."""
    flags = _FLAGS | (_ROOT_SQUASH if root_squash else 0)
    return f'echo "* {EXPORTED} 2147483647 {flags} 65534 65534 0" >/proc/net/rpc/nfsd.export/channel'


# The files in /proc/net/rpc take what rpc.mountd would answer: who the client is, and what it may see.
START = f"""
modprobe nfsd
mount -t nfsd nfsd /proc/fs/nfsd
mkdir {EXPORTED}
echo 10 >/proc/fs/nfsd/nfsv4gracetime
# Version 3 would need rpcbind.
echo "-3" >/proc/fs/nfsd/versions
echo "nfsd {ADDRESS} 2147483647 *" >/proc/net/rpc/auth.unix.ip/channel
{export()}
echo '* 1 \\x00000000 2147483647 {EXPORTED}' >/proc/net/rpc/nfsd.fh/channel
echo "tcp 2049" >/proc/fs/nfsd/portlist
echo 2 >/proc/fs/nfsd/threads
"""
