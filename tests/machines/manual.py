"""The steps of docs/install.md on the two machines of a lab, with the commands that stand there."""

import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lab.layout import FABRIC_NETWORK
from tests.e2e.cluster import REPOSITORY
from tests.machines import mirror
from tests.support import application

MACHINES = ("control", "n1")
SOURCE = "/srv/steersman"


def commands(heading):
    """Return the commands in the first block below a heading of the manual."""
    section = (REPOSITORY / "docs" / "install.md").read_text().partition(f"\n## {heading}\n")[2]
    block = re.search(r"```\n(.*?)```", section, re.S)[1]
    return "\n".join(re.findall(r"^\$ (.*)", block, re.M)) or block


def on_both(work):
    with ThreadPoolExecutor(len(MACHINES)) as pool:
        return list(pool.map(work, MACHINES))


def copy_source(lab, machine):
    """Put the files of this checkout on a machine, without anything that was built here."""
    listing = "git ls-files -z --cached --others --exclude-standard | tar --create --null --files-from=-"
    archive = subprocess.run(listing, shell=True, cwd=REPOSITORY, capture_output=True, check=True).stdout
    lab.shell(machine, f"rm -rf {SOURCE}; mkdir {SOURCE}; tar --extract --directory={SOURCE}", stdin=archive)


def install(lab, machine):
    lab.shell(machine, mirror.settings())
    copy_source(lab, machine)
    lab.shell(machine, f"cd {SOURCE}\n{commands('On every machine')}")


def add_docker_and_ufw(lab, machine):
    """Install both, and open the ports that the manual names."""
    lab.shell(machine, mirror.settings())
    ports = commands("Firewall").replace("10.0.0.0/24", str(FABRIC_NETWORK))
    lab.shell(
        machine,
        f"""
        apt-get -qq update
        export DEBIAN_FRONTEND=noninteractive
        apt-get -qq -y install --no-install-recommends docker.io docker-cli ufw >/dev/null
        ufw allow 22/tcp
        {ports}
        ufw --force enable
        """,
    )


def make_cluster(lab, flags=""):
    printed = lab.shell("control", f"{commands('On the first machine')} {flags}")
    _, as_node = re.findall(r"^ *(steer join .*)$", printed, re.M)
    lab.shell("n1", as_node)


def deploy(lab):
    archive = lab.world.folder / "database.tar"
    application.write_database_image(archive)
    on_both(lambda machine: lab.shell(machine, f"{application.IMPORT} -", stdin=archive.read_bytes()))
    lab.shell("control", "steer apply -f -", stdin=(application.DIRECTORY / "application.yaml").read_bytes())


def visit(lab, action, value):
    script = (application.DIRECTORY / "visit.sh").read_bytes()
    lab.shell("control", f"cat >/srv/visit.sh; WITHIN_S=900 sh /srv/visit.sh {action} {value} control n1", stdin=script)
