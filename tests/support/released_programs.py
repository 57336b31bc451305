"""The programs in the documentation of the releases, from git."""

from dataclasses import replace

from tests.docs.programs import REPOSITORY, Program, programs, programs_of
from tools.compat.records import git
from tools.releases import releases

# The changes that a program needs because a later release contradicts it; docs/upgrading.md has each. By release and
# page, texts in the program or its output, and their replacements.
CONTRADICTED = {
    "33aeb180:docs/sdk/streams.md": {
        # Lines of text, not pieces of bytes.
        'b"".join([piece async for piece in api.pods.logs("shell", tail_lines=1)]).decode()': (
            '"".join([line async for line in api.pods.logs("shell", tail_lines=1)])'
        ),
    },
    "33aeb180:docs/sdk/testing.md": {
        # No pod is evicted while all nodes are unreachable.
        "silent_at = plane": 'await plane.node("n2")\n        silent_at = plane',
        "noticed after 45 s\ngiven up after 6 minutes": "noticed after 10 s\ngiven up after 5 minutes",
    },
    "fe2eb58f:docs/sdk/testing.md": {
        # Pods tolerate an unreachable node for 300 s.
        "given up after 10 s": "given up after 310 s",
    },
    "33aeb180:docs/sdk/watching.md": {
        "waited 0.1 s for pod/once to be there; there is no such object": (
            "timed out after 0.1 s waiting for pod/once to be present; it does not exist"
        ),
    },
}


def released_files(release, *paths):
    """Return the texts of the files of a release below these paths."""
    names = git(REPOSITORY, "ls-tree", "-r", "--name-only", release.commit, "--", *paths).splitlines()
    return {name: git(REPOSITORY, "show", f"{release.commit}:{name}") for name in names}


def released_programs() -> list[Program]:
    """Return the programs of all releases, without those that today's pages still have: their tests run those."""
    found = {(program.text, program.output): None for program in programs("docs/sdk")}
    for release in releases():
        for name, content in released_files(release, "docs/sdk", "sdk/grpcwire/README.md").items():
            for program in programs_of(f"{release.name}:{name}", content):
                for old, new in CONTRADICTED.get(program.page, {}).items():
                    output = program.output and program.output.replace(old, new)
                    program = replace(program, text=program.text.replace(old, new), output=output)
                found.setdefault((program.text, program.output), program)
    return [program for program in found.values() if program is not None]
