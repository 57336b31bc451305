"""Accidents on the machines of `tests.host.computers`, and the commands that docs/recovery.md has for them."""

from __future__ import annotations

import re
import shlex
from datetime import UTC, datetime, timedelta

from component_base.certificates import renewal
from tests.host.computers import ROOT, Computer
from tests.support.eventually import eventually_sync
from tests.support.installations import tokens

PAGE = ROOT / "docs" / "recovery.md"
KEEPER = """
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: NAME},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: NAME},
 spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: NAME}}],
        nodeSelector: {kubernetes.io/hostname: NODE}, terminationGracePeriodSeconds: 0,
        containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "9999"],
                      volumeMounts: [{name: data, mountPath: /data}]}]}}
"""


def shell(computer: Computer, script: str) -> str:
    done = computer.run("sh", "-ec", script)
    assert done.code == 0, done
    return done.out


def apply(computer: Computer, manifest: str) -> None:
    shell(computer, f"printf %s {shlex.quote(manifest)} | {computer.steer_path} apply -f -")


def in_pod_with_claim(control: Computer, node: Computer, name: str, script: str) -> str:
    """Run commands in a pod with its claim at /data. Both are created unless they exist."""
    apply(control, KEEPER.replace("NAME", name).replace("NODE", node.name))
    command = (control.steer_path, "exec", name, "--", "sh", "-c", script)
    return eventually_sync(lambda: (done := control.run(*command)).code == 0 and [done.out], 200, 1)[0]


def failure(computer: Computer, *words: str) -> str:
    """Run `steer`, which has to fail with a message; return all that it printed."""
    done = computer.run(computer.steer_path, *words)
    assert done.code in (1, 2) and "Traceback" not in done.err and "internal error" not in done.err, done
    return done.out + done.err


def status(computer: Computer) -> str:
    """Return the complaint of `steer status`; empty if it succeeds."""
    done = computer.run(computer.steer_path, "status")
    return done.err if done.code else ""


def follow_page(heading: str, machines: list[Computer], *, backup: str = "", is_first_alone: bool = False) -> str:
    """Run the commands of a section on the machines a, b, c and d, and answer questions with yes; return the output."""
    section = PAGE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    commands = re.findall(r"^([a-d])\$ steer (.*)$", section, re.MULTILINE)
    assert commands
    printed = ""
    for number, (letter, command) in enumerate(commands):
        machine = machines["abcd".index(letter)]
        command = command.replace("10.0.0.1", machines[0].address).replace("monday.backup", backup)
        command = command.replace("TOKEN", "".join(tokens(printed)[-1:]))
        done = machine.run("sh", "-c", f"echo y | {machine.steer_path} {command}", timeout_s=400)
        print(f"{machine.name}$ steer {command}\n{done.err}{done.out}")
        if is_first_alone and number == 0:
            assert done.code == 1 and "no quorum" in done.err, done
        else:
            assert done.code == 0, done
        printed += done.out
    return printed


def reissue_identities(control: Computer, machines: list[Computer], *, days_ago: int) -> None:
    """Date all identities on some machines, whose clock cannot be moved."""
    authorities = renewal.read_authorities(control.folder / "etc" / "pki")
    for machine in machines:
        for file in renewal.read(machine.folder / "etc" / "pki", authorities):
            if not file.is_authority:
                renewal.renew(file, datetime.now(UTC) - timedelta(days=days_ago))


def reboot(*machines: Computer, addresses: tuple[str, ...] = ()) -> None:
    """Cut the power of machines, and boot them without their services, possibly with other addresses."""
    for machine in machines:
        machine.cut_power()
    for machine, address in zip(machines, addresses, strict=False):
        machine.address = address
    for machine in machines:
        machine.switch_on()
