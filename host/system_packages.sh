# The programs that Steersman needs of a machine, and their installation with apt. Sourced by install.sh and dev, which
# define `step TEXT COMMAND...` to run a command and to exit if it fails.
#
# Needs are named by their Debian packages, but a need is met by the program, wherever it came from: Docker's package
# containerd.io has containerd and runc, and apt would remove Docker to install Debian's.

MACHINE_PACKAGES="busybox-static ca-certificates catatonit conntrack containerd containernetworking-plugins crun e2fsprogs \
hostname iproute2 ipset iptables ipvsadm kmod mount nftables runc util-linux xfsprogs"
LAB_PACKAGES="docker-registry slirp4netns"

# For machines with the package busybox, which busybox-static would replace. Debian's installer brings it.
STATIC_BUSYBOX=/usr/local/lib/steersman/busybox
POLICY=/usr/sbin/policy-rc.d
POLICY_MARK="# Only while Steersman installs packages."

# `su` without `-` and users other than root lack these directories.
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

say() { printf '%s\n' "$*" >&2; }

has_programs() {
    for program in "$@"; do
        command -v "$program" >/dev/null || return 1
    done
}

has_any_file() {
    for file in "$@"; do
        [ ! -e "$file" ] || return 0
    done
    return 1
}

has_cni_plugins() {
    for directory in /usr/lib/cni /opt/cni/bin /usr/libexec/cni; do
        has_programs $directory/bridge $directory/host-local $directory/loopback $directory/portmap && return 0
    done
    return 1
}

# Succeeds if the machine has what Steersman uses of a Debian package.
is_provided() {
    case $1 in
    apt-utils) has_programs apt-ftparchive ;;
    busybox-static) [ -x $STATIC_BUSYBOX ] || { busybox=$(PATH=/bin:/sbin && command -v busybox) && ! ldd "$busybox" >/dev/null 2>&1; } ;;
    ca-certificates) has_any_file /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem ;;
    catatonit) (PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec/catatonit:/usr/libexec/podman && has_programs catatonit) ;;
    containernetworking-plugins) has_cni_plugins ;;
    default-jdk-headless) has_programs javac ;;
    libc6-dev) has_any_file /usr/include/netdb.h ;;
    musl-tools) has_programs musl-gcc ;;
    docker.io) has_programs docker dockerd ;;
    e2fsprogs) has_programs mkfs.ext4 ;;
    etcd-client) has_programs etcdctl ;;
    etcd-server) has_programs etcd ;;
    fdisk) has_programs sfdisk ;;
    fonts-dejavu-core) has_any_file /usr/share/fonts/*/dejavu/DejaVuSans.ttf /usr/share/fonts/*/DejaVuSans.ttf ;;
    iproute2) has_programs ip ;;
    iptables) has_programs iptables-restore ;;
    kmod) has_programs modprobe ;;
    libatomic1) has_any_file /usr/lib/*/libatomic.so.1 /usr/lib*/libatomic.so.1 ;;
    libfaketime) has_any_file /usr/lib/*/faketime/libfaketimeMT.so.1 ;;
    libnginx-mod-http-lua) has_any_file /usr/lib/nginx/modules/ngx_http_lua_module.so ;;
    lua-cjson) has_any_file /usr/lib/*/lua/5.1/cjson.so ;;
    maven) has_programs mvn ;;
    nftables) has_programs nft ;;
    nginx-light) has_programs nginx ;;
    nodejs) has_programs node ;;
    openssh-client) has_programs ssh ;;
    openssh-server) has_programs sshd ;;
    postgresql) has_any_file /usr/lib/postgresql/*/bin/postgres ;;
    procps) has_programs ps sysctl ;;
    python3-venv) "${PYTHON:-/usr/bin/python3}" -c 'import ensurepip, venv' 2>/dev/null ;;
    qemu-system-x86) has_programs qemu-system-x86_64 ;;
    qemu-utils) has_programs qemu-img ;;
    systemd) has_any_file /lib/systemd/systemd ;;
    uidmap) has_programs newuidmap ;;
    user-mode-linux) has_programs linux.uml ;;
    util-linux) has_programs nsenter setpriv unshare ;;
    wireguard-go) has_programs wireguard-go || has_programs wireguard ;;
    wireguard-tools) has_programs wg ;;
    xfsprogs) has_programs mkfs.xfs ;;
    *) has_programs "$1" ;;
    esac
}

installed_packages() {
    dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n' | sed -n '/^not-installed /d; /^config-files /d; s/^[^ ]* //p'
}

# Disables and stops the daemons of the packages that are not in $packages_before. Debian enables them for the next boot
# whatever policy-rc.d says, and they would take the ports and the firewall from the instances that Steersman starts.
disable_new_daemons() {
    # The units of systemd itself make a machine boot.
    brought=$(installed_packages | grep -vxF -e "$packages_before" | grep -v '^systemd') || return 0
    for file in $(dpkg-query -L $brought | grep -E '^(/usr)?/lib/systemd/system/[^/@]+\.(service|socket|timer)$|^/etc/init.d/.'); do
        name=${file##*/}
        case $file in
        /etc/init.d/*) update-rc.d "$name" disable >/dev/null 2>&1 || true ;;
        *)
            rm -f /etc/systemd/system/*.wants/"$name"
            [ ! -d /run/systemd/system ] || ! systemctl -q is-active "$name" 2>/dev/null || systemctl stop "$name"
            ;;
        esac
    done
}

unpack_static_busybox() (
    download=$(mktemp -d)
    trap 'rm -rf "$download"' EXIT
    cd "$download" && apt-get -q download busybox-static && dpkg-deb -x busybox-static_*.deb . &&
        install -D -m 755 "$(find . -type f -path '*/bin/busybox')" $STATIC_BUSYBOX
)

# Installs packages without starting their daemons. In a subshell, for traps of its own.
apt_install() (
    packages_before=$(installed_packages)
    own_policy=
    trap '[ -z "$own_policy" ] || rm -f $POLICY; disable_new_daemons' EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    if [ ! -e $POLICY ]; then
        own_policy=yes
        printf '#!/bin/sh\n%s\nexit 101\n' "$POLICY_MARK" >$POLICY
        chmod 755 $POLICY
    fi
    # needrestart would restart the machine's other services.
    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -q -y -o DPkg::Lock::Timeout=600 \
        install --no-install-recommends --no-remove "$@" </dev/null && exit 0
    say "apt could not install these packages, or only by removing others. Install their programs yourself, and try again: $*"
    exit 1
)

# Prints those of the Debian packages whose programs are missing, each after a space.
missing_packages() {
    for package in "$@"; do
        is_provided "$package" || printf ' %s' "$package"
    done
}

# Installs those of the Debian packages whose programs are missing. Exits with their names where it cannot.
packages() {
    # A run that was killed has left it, and no package of the machine would start its daemon again.
    if [ -w $POLICY ] && grep -qxF "$POLICY_MARK" $POLICY; then rm $POLICY; fi
    missing=$(missing_packages "$@")
    [ -n "$missing" ] || return 0
    if ! has_programs apt-get dpkg-query; then
        say "error: this machine lacks the programs of these Debian packages:$missing"
        say "       it has no apt: install them with its package manager, where their names may differ, and try again"
        exit 1
    fi
    if [ "$(id -u)" != 0 ]; then
        say "error: this machine lacks the programs of these Debian packages:$missing"
        say "       run this command as root once, which installs them and leaves their daemons disabled"
        exit 1
    fi
    say "installing Debian packages, with their daemons disabled:$missing"
    step "Debian's lists of packages" apt-get -q -y update
    case "$missing " in *" busybox-static "*)
        if [ -e /bin/busybox ]; then
            step "static busybox in $STATIC_BUSYBOX" unpack_static_busybox
            missing=$(printf '%s\n' $missing | grep -vx busybox-static) || return 0
        fi
        ;;
    esac
    step "Debian packages" apt_install $missing
}
