#!/bin/sh
# Builds disk.qcow2, vmlinuz and initrd.img of a Debian server in DIRECTORY. Commands on standard input run in it last.
# It needs namespaces of its own for mounts and processes, whose end removes what a failure leaves.
#
#   build_image.sh DIRECTORY SUITE KEYRING PACKAGE,PACKAGE
set -eu
directory=$1 suite=$2 keyring=$3 packages=$4
root=$directory/root
script=$(cat)
umask 022

# Runs a command, and shows the end of its output if it fails.
quietly() {
    "$@" </dev/null >"$directory/log" 2>&1 || {
        tail -n 15 "$directory/log" >&2
        exit 1
    }
    rm "$directory/log"
}

# The initial RAM disk has only the drivers of the root file system: unpacking all takes half a minute in emulation.
initrd='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
echo MODULES=list >"$1/etc/initramfs-tools/conf.d/lab"
printf "%s\\n" virtio_pci virtio_blk ext4 >"$1/usr/share/initramfs-tools/modules.d/lab"'
# Recommended packages change how containers run, as AppArmor does. Those of the base system would bring a mail server.
install='APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -o DPkg::Chroot-Directory="$1" --yes --install-recommends install $(echo "$PACKAGES" | tr , " ")'
# Debian's tools keep files in TMPDIR, which must be open to the user _apt.
quietly env TMPDIR=/tmp PACKAGES="$packages" mmdebstrap --mode=unshare --variant=important --keyring="$keyring" \
    --setup-hook="$initrd" --customize-hook="$install" --dpkgopt=force-unsafe-io "$suite" "$root"
rm "$root/etc/dpkg/dpkg.cfg.d/99mmdebstrap"

if [ -n "$script" ]; then
    # pip finds its index as on this computer. The settings stay out of the image: they may hold credentials.
    mount -t tmpfs tmpfs "$root/run"
    mount --rbind /dev "$root/dev"
    mount -t proc proc "$root/proc"
    mkdir -p "$root/run/systemd/resolve"
    cat /etc/resolv.conf >"$root/run/systemd/resolve/stub-resolv.conf"
    mount --bind /etc/hosts "$root/etc/hosts" 2>/dev/null || :
    authorities=${PIP_CERT:-${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}}
    cat "$authorities" "$root/etc/ssl/certs/ca-certificates.crt" >"$root/run/ca.crt" 2>/dev/null || :
    for file in /etc/pip.conf "$HOME/.pip/pip.conf" "$HOME/.config/pip/pip.conf" "${PIP_CONFIG_FILE:-}"; do
        [ ! -f "$file" ] || cp "$file" "$root/run/pip.conf"
    done
    quietly env PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 HOME=/root TMPDIR=/tmp PIP_CONFIG_FILE=/run/pip.conf \
        PIP_CERT=/run/ca.crt REQUESTS_CA_BUNDLE=/run/ca.crt SSL_CERT_FILE=/run/ca.crt chroot "$root" sh -euc "$script"
    umount --lazy "$root/run" "$root/dev" "$root/proc"
    umount "$root/etc/hosts" 2>/dev/null || :
fi

chroot "$root" systemctl --quiet enable systemd-networkd.service systemd-network-generator.service
echo '/dev/vda / ext4 defaults,x-systemd.growfs 0 1' >"$root/etc/fstab"
printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"
ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
# Each machine makes an identity of its own, and gets its name from the kernel's command line.
: >"$root/etc/machine-id"
rm -f "$root/etc/hostname" "$root/var/lib/dbus/machine-id"

cp -L "$root/vmlinuz" "$root/initrd.img" "$directory"
# A quarter more than the content, and room for the journal; the file system grows to the machine's disk.
size_mib=$(($(du -sm "$root" | cut -f1) * 5 / 4 + 256))
mkfs.ext4 -q -T default -d "$root" "$directory/disk.raw" "${size_mib}M"
rm -rf --one-file-system "$root"
qemu-img convert -f raw -O qcow2 "$directory/disk.raw" "$directory/disk.qcow2"
rm "$directory/disk.raw"
