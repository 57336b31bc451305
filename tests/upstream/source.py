"""Gets Debian's source of Kubernetes, edits it and builds its tests. All of it stays in build/upstream."""

import os
import re
import subprocess
import tomllib
from pathlib import Path

HERE = Path(__file__).parent
BUILD = HERE.parents[1] / "build" / "upstream"
TREE = BUILD / "src" / "k8s.io" / "kubernetes"
PROGRAMS = BUILD / "bin"
DEBIAN = "bookworm"
VERSION = "1.20.2"
GO_VERSION = "1.15"
EDITS = tomllib.loads((HERE / "edits.toml").read_text())["edit"]


def run(*command, **options):
    """Run a program that must succeed, and return its output."""
    return subprocess.check_output([str(word) for word in command], text=True, **options)


def _download():
    """Return the archive of the source. It comes from the machine's own mirror, without a change to apt's settings."""
    apt = BUILD / "apt"
    pattern = f"kubernetes_*{VERSION}.orig.tar.*"
    if not any(apt.glob(pattern)):
        wanted = ("Origin: Debian", f"Codename: {DEBIAN}", "Component: main")
        mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", *wanted).split()
        if not mirrors:
            raise SystemExit(f"error: apt knows no mirror of Debian {DEBIAN}; add one, and run apt-get update")
        (apt / "lists" / "partial").mkdir(parents=True, exist_ok=True)
        (apt / "sources.list").write_text(f"deb-src {mirrors[0]} {DEBIAN} main\n")
        places = {"Etc::SourceList": apt / "sources.list", "Etc::SourceParts": "-", "State::Lists": apt / "lists"}
        options = [f"-oDir::{name}={place}" for name, place in {**places, "Cache": apt}.items()]
        run("apt-get", *options, "update")
        run("apt-get", *options, "source", "--download-only", "kubernetes", cwd=apt)
    for archive in apt.glob(pattern):
        return archive
    raise SystemExit(
        f"error: Debian's source in {apt} is not {VERSION}; read it for outside calls, and adapt edits.toml"
    )


def edited(texts, edits):
    """Return the texts, by file, after the edits. Exits if one does not apply: it may guard against an outside call."""
    texts = dict(texts)
    for edit in edits:
        for name in edit["files"]:
            texts[name], count = re.subn(edit["find"], edit["put"], texts[name], flags=re.DOTALL)
            if not count:
                raise SystemExit(f"error: {name} does not match this entry of edits.toml: {edit['why']}")
    return texts


def _unpack():
    TREE.mkdir(parents=True, exist_ok=True)
    run("tar", "-xf", _download(), "--strip-components=1", "-C", TREE)
    originals = {name: (TREE / name).read_text() for edit in EDITS for name in edit["files"]}
    for name, text in edited(originals, EDITS).items():
        (TREE / name).write_text(text)


def build():
    """Build the suite and the programs of its images, unless they are built with the current edits."""
    stamp = PROGRAMS / "edits"
    if stamp.exists() and stamp.read_text() == repr(EDITS):
        return
    _unpack()
    go = BUILD / "go" / "bin" / "go"
    if not go.exists():
        channel = ("-c", "conda-forge", "--override-channels")
        run("micromamba", "create", "-qy", "-p", BUILD / "go", *channel, f"go-nocgo={GO_VERSION}")
    environment = {
        "PATH": os.environ["PATH"],
        "GOPATH": str(BUILD),
        "GOCACHE": str(BUILD / "cache"),
        "GO111MODULE": "off",
        "GOENV": "off",
        "CGO_ENABLED": "0",
    }
    major, minor, _ = VERSION.split(".")
    stamps = {"gitMajor": major, "gitMinor": minor, "gitVersion": f"v{VERSION}"}
    version = " ".join(
        f"-X k8s.io/kubernetes/vendor/k8s.io/component-base/version.{key}={value}" for key, value in stamps.items()
    )
    # Unoptimised code compiles faster.
    quick = ("-gcflags=all=-N -l -dwarf=false", f"-ldflags=-s -w {version}")
    for name, verb, package in (
        ("e2e.test", ("test", "-vet=off", "-c"), "./test/e2e"),
        ("kubectl", ("build",), "./cmd/kubectl"),
        ("agnhost", ("build",), "./test/images/agnhost"),
        ("nnp", ("build",), "./test/images/nonewprivs"),
        ("sample-apiserver", ("build",), "k8s.io/kubernetes/vendor/k8s.io/sample-apiserver"),
    ):
        run(go, *verb, *quick, "-o", PROGRAMS / name, package, cwd=TREE, env=environment)
    stamp.write_text(repr(EDITS))
