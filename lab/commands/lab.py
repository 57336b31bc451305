"""`steer lab`: the same commands for machines of every driver."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steer.errors import CommandError

from host.commands.admin import config_path
from host.commands.errors import explained

if TYPE_CHECKING:
    from lab.drivers.description import Description
    from lab.drivers.driver import Driver
    from lab.drivers.ssh import SshDriver
    from lab.drivers.virtual import VirtualDriver


@click.group()
def lab() -> None:
    """Make and break clusters of several machines.

    LAB is a file that describes a lab, or the name of one on this computer. steer up is the short form for a lab of
    network namespaces.

    \b
    name: shop
    driver: netns       # namespaces of this computer; qemu, uml: virtual machines; ssh: machines that you list
    control-planes: 3
    nodes: 3
    """


_lab = click.argument("lab", metavar="LAB")
_machines = click.argument("machines", metavar="[MACHINE]...", nargs=-1)


def _file_of(reference: str) -> Path | None:
    """Return the file that LAB means; None if it is a name."""
    from lab.layout import NAME

    return None if NAME.fullmatch(reference) else Path(reference)


def _described(reference: str) -> Description | None:
    """Return the lab in a file, or with a name; None if its machines are reached by ssh. Raises DocumentError."""
    from lab.drivers import description, document

    file = _file_of(reference)
    if file is None:
        return description.Description(reference)
    content = document.load(file)
    return None if description.driver_of(content, file) == description.SSH else description.parse(content, file)


def ssh_driver(ctx: click.Context, file: Path) -> SshDriver:
    """Return the driver of the lab in a file that lists machines. Raises DocumentError."""
    from host.progress import Progress
    from lab.drivers.ssh import SshDriver
    from lab.remote import inventory

    return SshDriver(inventory.read(file), file, config_path(ctx), Progress())


def virtual_driver(ctx: click.Context, name: str, wanted: Description | None = None) -> VirtualDriver | None:
    """Return the driver of a lab of virtual machines; None if the name has none, and none is wanted.

    For a user other than root and the driver qemu, the command continues in the lab's user namespace instead.

    Args:
        ctx: the command.
        name: name of the lab.
        wanted: a new lab, or changes of the one that exists.

    Raises:
        DriverError: the lab cannot be changed in this way.
    """
    from host.progress import Progress
    from lab.drivers import description, virtual
    from lab.drivers.qemu import QemuDriver
    from lab.drivers.uml import UmlDriver
    from lab.qemu import rootless

    if os.geteuid() != 0:
        own = rootless.lab_of_user(name)
        if os.access(own.home / virtual.FILE, os.F_OK) or (wanted and wanted.driver == description.QEMU):
            rootless.continue_inside(own, sys.argv[1:])
    known = virtual.recorded(name)
    described = known or wanted
    if described is None:
        return None
    driver = QemuDriver if described.driver == description.QEMU else UmlDriver
    if known is not None and wanted is not None:
        described = driver(known, config_path(ctx), Progress()).merge(wanted)
    return driver(described, config_path(ctx), Progress())


def _driver(ctx: click.Context, reference: str) -> Driver:
    """Return the driver of a lab that exists. Raises CommandError if it does not."""
    from steersman.server import logs

    from host.progress import Progress
    from lab import state_file
    from lab.drivers.netns import NetnsDriver
    from lab.drivers.simulated import SimulatedDriver
    from lab.layout import Lab
    from lab.simulated import state

    # Hide the SDK's retries while the apiserver starts.
    logs.configure("steer", level="error")
    described = _described(reference)
    if described is None:
        return ssh_driver(ctx, Path(reference))
    if simulation := state.read(state.locate(described.name)):
        return SimulatedDriver(simulation, config_path(ctx), Progress())
    known = state_file.read(Lab(described.name))
    if known is None and (driver := virtual_driver(ctx, described.name)):
        return driver
    if known is None:
        raise CommandError(f"the lab {described.name!r} does not exist; steer lab up {reference} makes it")
    return NetnsDriver(*known, config_path(ctx), Progress())


@lab.command(
    epilog="""\b
Examples:
  steer lab up shop.yaml                       make the lab in a file, or add its new machines
  steer lab up shop --control-planes 3         without a file; steer lab show shop prints one
"""
)
@_lab
@click.option(
    "--driver",
    type=click.Choice(["netns", "qemu", "uml", "simulated"]),
    help="netns: namespaces; qemu: virtual machines with Debian; uml: lighter ones with the programs of this "
    "computer; simulated: no containers.  [default: netns, or as before]",
)
@click.option("--control-planes", type=int, metavar="N", help="Machines with a control plane: 1, 3 or 5.  [default: 1]")
@click.option("--nodes", type=int, metavar="N", help="Number of nodes.  [default: 3, or as before]")
@click.option(
    "--offline/--online", default=None, help="Whether machines have no way out.  [default: online, or as before]"
)
@click.pass_context
def up(
    ctx: click.Context,
    lab: str,
    driver: str | None,
    control_planes: int | None,
    nodes: int | None,
    offline: bool | None,
) -> None:
    """Make a lab, add its new machines, and start those that are off. Nothing is deleted."""
    from dataclasses import replace

    from host.commands.init import init
    from lab import state_file
    from lab.commands import cluster
    from lab.drivers import description
    from lab.layout import Lab
    from lab.simulated import state

    for flag, count in (("--control-planes", control_planes), ("--nodes", nodes)):
        if count is not None and count < 1:
            raise CommandError(f"{flag} must be 1 or more; leave it out for the default")
    with explained():
        described = _described(lab)
        if _file_of(lab) is not None and {driver, control_planes, nodes, offline} != {None}:
            raise CommandError(f"{lab} says which machines the lab has; change it there, and leave out the flags")
        if described is None:
            remote = ssh_driver(ctx, Path(lab))
            _say_changes(ctx, remote.name, remote.up(), "added")
            return
        described = replace(
            described,
            driver=driver or described.driver,
            control_planes=control_planes or described.control_planes,
            nodes=nodes or described.nodes,
        )
        if _file_of(lab) is None and driver is None and (known := virtual_driver(ctx, described.name)):
            described = replace(described, driver=known.driver)
        if described.driver != description.SIMULATED and state.exists(state.locate(described.name)):
            if _file_of(lab) is not None or driver is not None:
                raise CommandError(f"the lab {described.name!r} is simulated; choose another name for this one")
            described = replace(described, driver=description.SIMULATED)
        if described.driver == description.UML and offline is False:
            raise CommandError("machines of the driver uml have no way out; the driver qemu has an uplink")
        if described.driver == description.QEMU and offline is not None:
            described = replace(described, qemu=replace(described.qemu, is_offline=offline))
        if described.driver in (description.QEMU, description.UML):
            if state_file.read(Lab(described.name)) is not None:
                raise CommandError(f"the lab {described.name!r} has the driver netns; choose another name for this one")
            # Refuses wrong values before machines are made.
            init.make_context("steer init", list(described.flags))
            machines = virtual_driver(ctx, described.name, described)
            assert machines is not None
            started = machines.up()
            if machines.has_cluster:
                _say_changes(ctx, machines.name, started, "started")
            else:
                click.echo(f"The machines {', '.join(machines.machines)} run; steer lab ssh {lab} control enters one.")
            return
        numbers = {"--control-planes": described.control_planes, "--nodes": described.nodes}
        words = [f"{flag}={number}" for flag, number in numbers.items() if number is not None]
        words = [f"--name={described.name}", *words, *described.flags]
        if described.driver == description.SIMULATED:
            words.append("--simulated")
        if offline is not None:
            words.append("--offline" if offline else "--online")
        cluster.up.main(words, "steer up", standalone_mode=False, obj=ctx.find_root().obj)


@contextmanager
def warning_of_lost_pods(ctx: click.Context, driver: Driver, machines: list[str]) -> Iterator[None]:
    """Name the pods that suffer from a block that switches machines off, if it succeeds."""
    from lab import lost_pods

    lines = lost_pods.warnings(driver, machines, config_path(ctx))
    yield
    for line in lines:
        click.echo(line, err=True)


def _say_changes(ctx: click.Context, name: str, machines: list[str], verb: str) -> None:
    what = f"{verb} {', '.join(machines)}" if machines else "nothing was changed"
    click.echo(f"The cluster {name!r} is up; {what}. steer uses it ({config_path(ctx)}).")


@lab.command(epilog="\b\nExamples:\n  steer lab show shop >shop.yaml")
@_lab
@click.pass_context
def show(ctx: click.Context, lab: str) -> None:
    """Print a file from which the same lab can be made."""
    with explained():
        click.echo(_driver(ctx, lab).describe(), nl=False)


@lab.command(epilog="\b\nExamples:\n  steer lab status shop.yaml")
@_lab
@click.pass_context
def status(ctx: click.Context, lab: str) -> None:
    """Show the services of each machine."""
    with explained():
        shown = _driver(ctx, lab).status()
        click.echo(shown.text)
        if not shown.is_healthy:
            raise SystemExit(1)


@lab.command(
    epilog="\b\nExamples:\n  steer lab ssh shop n2\n  steer lab ssh shop n2 -- ip route",
    context_settings={"ignore_unknown_options": True},
)
@_lab
@click.argument("machine")
@click.argument("command", nargs=-1, type=click.UNPROCESSED)
@click.pass_context
def ssh(ctx: click.Context, lab: str, machine: str, command: tuple[str, ...]) -> None:
    """Run a shell, or COMMAND, on a machine."""
    with explained():
        words = _driver(ctx, lab).command(machine, command, has_terminal=sys.stdin.isatty())
        os.execvp(words[0], words)


@lab.command(
    epilog="""\b
Examples:
  steer lab run shop.yaml -- uptime
  steer lab run shop.yaml --machine db -- journalctl -u steersman-store -n 20
""",
    context_settings={"ignore_unknown_options": True},
)
@_lab
@click.option("--machine", metavar="MACHINE", help="Only on this machine.  [default: on all]")
@click.argument("command", nargs=-1, required=True, type=click.UNPROCESSED)
@click.pass_context
def run(ctx: click.Context, lab: str, machine: str | None, command: tuple[str, ...]) -> None:
    """Run COMMAND on the machines, all at once, and print the output of each."""
    from concurrent.futures import ThreadPoolExecutor

    from host import subprocesses

    with explained():
        driver = _driver(ctx, lab)
        machines = driver.machines if machine is None else [machine]
        commands = [driver.command(each, command) for each in machines]
        with ThreadPoolExecutor(len(commands)) as pool:
            waiting = [pool.submit(subprocesses.run, *words, timeout_s=600) for words in commands]
        failures = []
        for name, done in zip(machines, waiting, strict=True):
            error = done.exception()
            if isinstance(error, subprocesses.CommandFailed):
                failures.append(f"{name}: {error.output.strip() or 'failed without output'}")
                continue
            for line in done.result().splitlines():
                click.echo(line if machine else f"{name}: {line}")
        if failures:
            raise CommandError("\n".join(failures))


@lab.command(epilog="\b\nExamples:\n  steer lab logs shop control apiserver -f\n  steer lab logs shop n1 -n 50")
@_lab
@click.argument("machine")
@click.argument("service", default="")
@click.option("-f", "--follow", is_flag=True, help="Print new lines as they appear.")
@click.option("-n", "--tail", type=click.IntRange(0), default=10, show_default=True, help="Number of lines.")
@click.pass_context
def logs(ctx: click.Context, lab: str, machine: str, service: str, follow: bool, tail: int) -> None:
    """Print the logs of a machine's services, or of one SERVICE."""
    with explained():
        words = _driver(ctx, lab).log_command(machine, service, lines=tail, follow=follow)
        os.execvp(words[0], words)


def _chosen(driver: Driver, machines: tuple[str, ...]) -> list[str]:
    """Return the machines of the command line, which must exist, or all."""
    from lab.drivers.driver import check_machine

    for machine in machines:
        check_machine(driver.machines, machine)
    return list(dict.fromkeys(machines)) or driver.machines


@lab.command(epilog="\b\nExamples:\n  steer lab stop shop n2\n  steer lab stop shop          all machines")
@_lab
@_machines
@click.pass_context
def stop(ctx: click.Context, lab: str, machines: tuple[str, ...]) -> None:
    """Shut down the named machines, or all machines. Their disks are kept."""
    from host.progress import Progress

    with explained():
        driver = _driver(ctx, lab)
        chosen = _chosen(driver, machines)
        with warning_of_lost_pods(ctx, driver, chosen), Progress().step(f"stopping {', '.join(chosen)}"):
            driver.stop(chosen)


@lab.command(
    epilog="\b\nExamples:\n  steer lab start shop n2\n  steer lab start shop         all machines, also after a reboot"
)
@_lab
@_machines
@click.pass_context
def start(ctx: click.Context, lab: str, machines: tuple[str, ...]) -> None:
    """Start the named machines, or all that are off, and wait until they are ready."""
    with explained():
        driver = _driver(ctx, lab)
        for remark in driver.start(_chosen(driver, machines)):
            click.echo(remark, err=True)


@lab.command(epilog="\b\nExamples:\n  steer lab cut shop n2\n  steer lab cut shop           all machines at once")
@_lab
@_machines
@click.pass_context
def cut(ctx: click.Context, lab: str, machines: tuple[str, ...]) -> None:
    """Cut the power of the named machines, or of all machines. steer lab start switches them on again."""
    with explained():
        driver = _driver(ctx, lab)
        chosen = _chosen(driver, machines)
        with warning_of_lost_pods(ctx, driver, chosen):
            driver.cut(chosen)


@lab.command(epilog="\b\nExamples:\n  steer lab pause shop n2\n  steer lab pause shop         all machines")
@_lab
@_machines
@click.pass_context
def pause(ctx: click.Context, lab: str, machines: tuple[str, ...]) -> None:
    """Freeze the named virtual machines, or all of them. They keep their memory until steer lab resume."""
    with explained():
        driver = _driver(ctx, lab)
        driver.pause(_chosen(driver, machines))


@lab.command(epilog="\b\nExamples:\n  steer lab resume shop n2")
@_lab
@_machines
@click.pass_context
def resume(ctx: click.Context, lab: str, machines: tuple[str, ...]) -> None:
    """Resume the named machines, or all paused ones, and set their clocks."""
    with explained():
        driver = _driver(ctx, lab)
        driver.resume(_chosen(driver, machines))


@lab.command(
    epilog="""\b
Examples:
  steer lab partition shop n2                       cut n2 off from all others
  steer lab partition shop "control,n1 | n2,n3"
"""
)
@_lab
@click.argument("groups", nargs=-1, required=True)
@click.pass_context
def partition(ctx: click.Context, lab: str, groups: tuple[str, ...]) -> None:
    """Cut the network between groups of machines. The machines that are not named form a group.

    The machines run on. It replaces an earlier partition, and steer lab heal ends it.
    """
    from lab.drivers.driver import groups as parse

    with explained():
        driver = _driver(ctx, lab)
        found = parse(driver.machines, groups)
        driver.partition(found)
        click.echo(" | ".join(map(",".join, found)))


@lab.command(epilog="\b\nExamples:\n  steer lab heal shop")
@_lab
@click.pass_context
def heal(ctx: click.Context, lab: str) -> None:
    """End a partition."""
    with explained():
        _driver(ctx, lab).heal()


@lab.command(
    "add-node", epilog="\b\nExamples:\n  steer lab add-node shop\n  steer lab add-node shop.yaml 10.0.0.4     with ssh"
)
@_lab
@click.argument("host", default="")
@click.pass_context
def add_node(ctx: click.Context, lab: str, host: str) -> None:
    """Add a node, and wait until it is ready. The lab's file is updated."""
    with explained():
        driver = _driver(ctx, lab)
        name = driver.add_node(host)
        _write_number_of_nodes(lab, driver)
        click.echo(f"The {'node' if driver.has_cluster else 'machine'} {name} is ready.")


@lab.command("remove-node", epilog="\b\nExamples:\n  steer lab remove-node shop n4")
@_lab
@click.argument("machine")
@click.option("--force", is_flag=True, help="Do not move its pods first.")
@click.pass_context
def remove_node(ctx: click.Context, lab: str, machine: str, force: bool) -> None:
    """Move the pods of a node away, and delete it. The lab's file is updated."""
    from host.progress import Progress
    from lab.drivers.driver import check_machine

    with explained():
        driver = _driver(ctx, lab)
        check_machine(driver.machines, machine)
        driver.check_removable(machine)
        if not driver.has_cluster:
            driver.remove_node(machine)
            _write_number_of_nodes(lab, driver)
            return
        node = driver.node_name(machine)
        if not force:
            with Progress().step(f"moving the pods of {node}"):
                _steer(ctx, driver, "drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--force")
        with Progress().step(f"deleting {machine}"):
            driver.remove_node(machine)
            _write_number_of_nodes(lab, driver)
            _steer(ctx, driver, "delete", "node", node, "--ignore-not-found")


def _steer(ctx: click.Context, driver: Driver, *words: str) -> None:
    """Run a command on the cluster of a lab."""
    from host.subprocesses import run

    chosen = ("--config", str(config_path(ctx)), "--context", driver.name)
    run(sys.executable, "-m", "steer.main", *chosen, *words, timeout_s=600)


def _write_number_of_nodes(reference: str, driver: Driver) -> None:
    """Keep the file of a lab true, so that `steer lab up` can be repeated."""
    from lab.drivers import document

    file = _file_of(reference)
    if file is not None and _described(reference) is not None:
        document.set_number(file, "nodes", len(driver.nodes))


@lab.command(
    epilog="""\b
Examples:
  steer lab stop shop
  steer lab snapshot shop fresh               keep disks and state
  steer lab snapshot shop fresh --restore     and start the lab with: steer lab start shop
  steer lab snapshot shop                     list the snapshots
"""
)
@_lab
@click.argument("name", default="")
@click.option("--restore", "action", flag_value="restore", help="Replace disks and state with the snapshot's.")
@click.option("--delete", "action", flag_value="delete", help="Delete the snapshot.")
@click.pass_context
def snapshot(ctx: click.Context, lab: str, name: str, action: str | None) -> None:
    """Keep the disks and the state of a stopped lab under a name, or bring them back.

    Snapshots are deleted with the lab.
    """
    from host.progress import Progress

    with explained():
        driver = _driver(ctx, lab)
        if not name:
            if action:
                raise CommandError(
                    f"name the snapshot to {action}; there are: {', '.join(driver.snapshots()) or 'none'}"
                )
            for each in driver.snapshots():
                click.echo(each)
            return
        work = {None: driver.save_snapshot, "restore": driver.restore_snapshot, "delete": driver.delete_snapshot}
        with Progress().step(f"{action or 'saving'} {name}"):
            work[action](name)


@lab.command(epilog="\b\nExamples:\n  steer lab kernel")
@click.option("--source", metavar="FILE", expose_value=False, help="Ignored.")
def kernel() -> None:
    """Do nothing: labs use Debian's kernels, and need no other."""
    click.echo("This command is no longer needed: the driver uml uses Debian's kernel, and qemu is faster with KVM.")
    built = Path("/usr/local/lib/steersman/uml")
    if built.exists():
        click.echo(
            f"The kernel in {built} is not used, because pods in it can become root on this computer. Stop and start "
            "labs that still run with it, and delete that directory."
        )


@lab.command(epilog="\b\nExamples:\n  steer lab down shop.yaml")
@_lab
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.pass_context
def down(ctx: click.Context, lab: str, yes: bool) -> None:
    """Delete a lab with all of its data. Machines that ssh reaches stay, without the cluster."""
    with explained():
        driver = _driver(ctx, lab)
        if not yes:
            count = len(driver.machines)
            click.confirm(f"Delete the lab {driver.name!r} on {count} machines, with all of its data?", abort=True)
        driver.down()
