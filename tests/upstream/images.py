"""The images that the suite names, from its own programs and Debian's packages."""

from host.runtime import images
from host.runtime.images import File, Folder, ImageConfig, SymbolicLink
from tests.support.kubernetes import program
from tests.upstream.source import BUILD, DEBIAN, PROGRAMS, TREE, run

# As in edits.toml.
REGISTRY = "localhost:1"
TOOLS = "bash bind9-dnsutils curl iproute2 libc-bin netcat-openbsd wget"


def _root(name, packages):
    """Return a layer with Debian's packages, and with busybox for the programs that they lack."""
    layer = BUILD / f"{name}.tar"
    if not layer.exists():
        root = BUILD / name
        run("rm", "-rf", root)
        run("mmdebstrap", "--quiet", "--variant=extract", f"--include=busybox {packages}", DEBIAN, root)
        if (root / "bin/nc.openbsd").exists():
            (root / "bin/nc").symlink_to("nc.openbsd")
        for applet in run("chroot", root, "/bin/busybox", "--list").split():
            if not any((root / directory / applet).exists() for directory in ("bin", "usr/bin")):
                (root / "bin" / applet).symlink_to("busybox")
        unused = [f"--exclude=./{path}" for path in ("dev", "etc/apt", "etc/resolv.conf", "usr/share", "var")]
        run("tar", "-cf", BUILD / "unfinished.tar", "-C", root, *unused, "--exclude=gconv", ".")
        (BUILD / "unfinished.tar").rename(layer)
    common = {
        "etc/passwd": File(b"root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"),
        "etc/group": File(b"root:x:0:\nnogroup:x:65534:\n"),
        "etc/nsswitch.conf": File(b"hosts: files dns\n"),
        "tmp": Folder(0o1777),
    }
    return [layer.read_bytes(), images.layer(common)]


def _program(path, source, mode=0o755):
    return images.layer({path: File(source.read_bytes(), mode)})


def _files(*paths):
    return {path.name: File(path.read_bytes()) for path in paths}


def _web_server(small, directory, tag):
    """Return busybox's server in place of Apache and nginx, of which the tests only get and move `index.html`."""
    page = images.layer({f"{directory}/index.html": File(b"It works!\n")})
    script = f"trap exit TERM; httpd -f -h /{directory} & wait"
    return [*small, page], ImageConfig(command=("sh", "-c", script), labels={"tag": tag})


def _contents():
    small = _root("small", "")
    tools = _root("tools", TOOLS)
    sources = TREE / "test/images"
    agnhost = _program("agnhost", PROGRAMS / "agnhost")
    beside = _files(*(sources / "agnhost/porter").glob("localhost.*"))
    beside |= {"agnhost-2": SymbolicLink("agnhost"), "uploads": Folder()}
    pictures = images.layer(_files(*(sources / "nautilus/html").iterdir()))
    return {
        "agnhost:2.21": ([*tools, agnhost, images.layer(beside)], ImageConfig(["/agnhost"], ["pause"])),
        "busybox:1.29": (small, ImageConfig(command=["sh"])),
        "etcd:3.4.13-0": ([_program("usr/local/bin/etcd", program("etcd"))], ImageConfig()),
        "jessie-dnsutils:1.0": (tools, ImageConfig(command=["bash"])),
        "nautilus:1.0": ([agnhost, pictures], ImageConfig(["/agnhost"], ["test-webserver"])),
        "nonewprivs:1.0": ([_program("bin/nnp", PROGRAMS / "nnp", 0o6755)], ImageConfig(command=["nnp"])),
        "nonroot:1.0": (small, ImageConfig(command=["sh"], user="1234")),
        "pause:3.2": ([_program("pause", images.pause_program())], ImageConfig(["/pause", "-P"])),
        "sample-apiserver:1.17": (
            [_program("server", PROGRAMS / "sample-apiserver")],
            # Flow control is newer than 1.17, and its beta API is gone.
            ImageConfig(["/server", "--feature-gates=APIPriorityAndFairness=false"]),
        ),
        **{f"httpd:2.4.{n}-alpine": _web_server(small, "usr/local/apache2/htdocs", str(n)) for n in (38, 39)},
        **{f"nginx:1.{n}-alpine": _web_server(small, "usr/share/nginx/html", str(n)) for n in (14, 15)},
    }


def build():
    """Build the images, and return their archives."""
    (BUILD / "images").mkdir(exist_ok=True)
    archives = []
    for name, (layers, config) in _contents().items():
        archives.append(BUILD / "images" / f"{name.replace(':', '-')}.tar")
        archives[-1].write_bytes(images.layout(f"{REGISTRY}/{name}", layers, config))
    return archives
