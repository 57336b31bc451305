"""`python -m lab.cloud`: the cloud provider of a lab, which runs on the control plane's machine."""

from __future__ import annotations

from pathlib import Path

from steersman.server import flags, logs

EXAMPLES = """\
  python -m lab.cloud --lab /var/lib/steersman/lab/lab --socket /run/cloud.sock \\
      --tls-cert-file cloud.pem --tls-private-key-file cloud.pem --client-ca-file ca.crt
"""


def main() -> None:
    """Parse the flags and serve until SIGTERM."""
    parser = flags.parser("lab.cloud", "Provides a lab's machines to its cloud-controller-manager.", examples=EXAMPLES)
    parser.add_argument("--lab", type=Path, required=True, metavar="DIR", help="directory of the lab")
    group = parser.add_argument_group("serving")
    group.add_argument("--socket", type=Path, required=True, metavar="PATH", help="unix socket to serve on")
    flags.add_tls_flags(group, ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))
    arguments = parser.parse_args()
    logs.configure("cloud-provider", level=arguments.log_level, fmt=arguments.log_format)

    from steersman.controller.informer import Informer

    from host.load_balancers import serve
    from lab.cloud.provider import LabCloud
    from lab.layout import Lab

    lab = Lab(arguments.lab.name, base=arguments.lab.parent)
    config = lab.pki / "cloud-controllers.config"
    serve(arguments, f"unix:{arguments.socket}", config, lambda api: LabCloud(lab, Informer(api.services)))


if __name__ == "__main__":
    main()
