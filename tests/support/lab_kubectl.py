"""kubectl on a lab, with the configuration of `steer kubeconfig`."""

import os
import subprocess
from contextlib import contextmanager

from addons.kube_api.personal.profile import Profile
from tests.support.eventually import eventually_sync
from tests.support.kubernetes import program


class Kubectl:
    def __init__(self, lab):
        self.lab = lab
        self.environment = {
            "KUBECONFIG": str(lab.folder / "kubeconfig"),
            "HOME": str(lab.folder),
            "PATH": os.environ["PATH"],
        }

    def start(self, *words, over_websocket="true", **options):
        choice = dict.fromkeys(("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", "KUBECTL_PORT_FORWARD_WEBSOCKETS"), over_websocket)
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return subprocess.Popen([program("kubectl"), *words], env={**self.environment, **choice}, **pipes, **options)

    def __call__(self, *words, stdin=b"", code=0, **options):
        with self.start(*words, **options) as process:
            out, err = process.communicate(stdin, timeout=120)
        assert process.returncode == code, err.decode()
        return out if not code else err

    @contextmanager
    def running(self, *words, **options):
        with self.start(*words, **options) as process:
            try:
                yield process
            finally:
                process.kill()


@contextmanager
def kubectl_of(lab):
    """Yield kubectl for a running lab. The server on the loopback must log no error, and ends with the block."""
    run = Kubectl(lab)
    lab.steer("kubeconfig", "--file", run.environment["KUBECONFIG"])
    [directory] = (lab.folder / "kube-api").iterdir()
    profile = Profile.read(directory)
    try:
        yield run
        assert all('"level": "warning"' in line for line in profile.log.read_text().splitlines())
    finally:
        profile.settings()[0].unlink()
        eventually_sync(lambda: not profile.is_served(), 60)
