"""Command-line flags that several services share."""

from __future__ import annotations

import argparse
import ipaddress
from pathlib import Path

from typing_extensions import override

from steersman.server import logs
from steersman.server.run import StartError
from steersman.server.tls import TLSFiles


class HelpFormatter(argparse.ArgumentDefaultsHelpFormatter, argparse.RawDescriptionHelpFormatter):
    """Keeps the line breaks of descriptions and shows defaults, unless there is none or the help names it."""

    @override
    def _get_help_string(self, action: argparse.Action) -> str | None:
        has_default = action.default not in (None, "") and action.default is not False
        is_named = "(default" in (action.help or "")
        return super()._get_help_string(action) if has_default and not is_named else action.help


def parser(service: str, description: str, *, examples: str) -> argparse.ArgumentParser:
    """Create the parser of `python -m <service>`, with the logging flags."""
    result = argparse.ArgumentParser(
        prog=f"python -m {service}",
        description=description,
        epilog=f"examples:\n{examples}",
        formatter_class=HelpFormatter,
        allow_abbrev=False,
    )
    group = result.add_argument_group("logging")
    group.add_argument("--log-level", choices=logs.LEVELS, default="info", help="lowest level to log")
    group.add_argument(
        "--log-format",
        choices=logs.FORMATS,
        default="auto",
        help="auto: key-value on a terminal, JSON elsewhere",
    )
    return result


def add_serving_flags(
    target: argparse.ArgumentParser, *, bind: str, metrics: str, tls_names: tuple[str, str, str] | None = None
) -> None:
    """Add the flags of a service: addresses and certificates.

    Args:
        target: the parser.
        bind: default of `--bind-address`, "host:port".
        metrics: default of `--metrics-address`, "host:port".
        tls_names: flags for certificate, key and client CA, if they differ from those of Kubernetes.
    """
    group = target.add_argument_group("serving")
    group.add_argument("--bind-address", default=bind, metavar="HOST:PORT", help="address to serve gRPC on")
    group.add_argument(
        "--metrics-address",
        default=metrics,
        metavar="HOST:PORT",
        help="address to serve Prometheus metrics on, at /metrics over HTTPS; empty to disable",
    )
    add_tls_flags(group, tls_names or ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))


def add_tls_flags(group: argparse._ArgumentGroup, names: tuple[str, str, str]) -> None:
    """Add the flags of a server's certificate, its key, and the CA of its clients."""
    certificate, key, authority = names
    group.add_argument(certificate, dest="tls_cert_file", type=Path, metavar="FILE", help="PEM server certificate")
    group.add_argument(key, dest="tls_private_key_file", type=Path, metavar="FILE", help="PEM private key")
    group.add_argument(
        authority,
        dest="client_ca_file",
        type=Path,
        metavar="FILE",
        help="PEM file with the CA of client certificates",
    )


def add_apiserver_flags(target: argparse.ArgumentParser) -> None:
    """Add the flags of a client of the apiserver."""
    group = target.add_argument_group("apiserver")
    group.add_argument(
        "--kubeconfig",
        "--config",
        dest="config",
        type=Path,
        metavar="FILE",
        help="client configuration with the apiserver's address, its CA and the certificate of this component "
        "(default: $STEERCONFIG or ~/.steer/config)",
    )


def add_watch_relay_flag(target: argparse.ArgumentParser) -> None:
    """Add the flag by which the services of a node share their watches."""
    target.add_argument_group("watch relays").add_argument(
        "--watch-relay-dir",
        type=Path,
        metavar="DIR",
        help="private directory for the sockets through which node agent, netproxy and DNS server of this node share "
        "their watches (default: each watches the apiserver)",
    )


def add_heartbeat_flag(group: argparse._ArgumentGroup) -> None:
    """Add the flag that apiservers, controllers and node agents of a cluster should agree on."""
    from steersman.rules.nodes.heartbeats import INTERVAL_MAX_S, INTERVAL_S

    group.add_argument(
        "--node-heartbeat-interval",
        type=int,
        choices=range(1, INTERVAL_MAX_S + 1),
        default=INTERVAL_S,
        metavar="SECONDS",
        help="interval of the nodes' heartbeats, with which their timeouts and the fence grow; the same for all "
        "apiservers, controllers and node agents",
    )


def networks(text: str) -> tuple[str, ...]:
    """Parse the value of a flag with a network for each IP family, such as "10.96.0.0/16,fd00:96::/112".

    Raises:
        argparse.ArgumentTypeError: the text is none.
    """
    found: dict[int, str] = {}
    for part in filter(None, text.split(",")):
        try:
            parsed = ipaddress.ip_network(part.strip())
        except ValueError as error:
            raise argparse.ArgumentTypeError(str(error)) from None
        if parsed.version in found:
            raise argparse.ArgumentTypeError(f"{found[parsed.version]} and {parsed} have the same IP family")
        found[parsed.version] = str(parsed)
    if not found:
        raise argparse.ArgumentTypeError("expected a network, such as 10.96.0.0/16")
    return tuple(found.values())


def serving_tls(arguments: argparse.Namespace) -> TLSFiles | None:
    """Return the certificate files from the serving flags; None if none was given.

    Raises:
        SystemExit: only some of the three were given.
    """
    given = (arguments.tls_cert_file, arguments.tls_private_key_file, arguments.client_ca_file)
    if all(path is None for path in given):
        return None
    if any(path is None for path in given):
        raise SystemExit("error: certificate, private key and client CA must be given together")
    return TLSFiles(*given)


def split_host_port(text: str) -> tuple[str, int]:
    """Split "host:port". Accepts "[::1]:80", and ":80" for all addresses.

    Raises:
        ValueError: the port is missing or not a number from 0 to 65535.
    """
    host, separator, port = text.rpartition(":")
    if not separator or not port.isdigit() or int(port) > 65535:
        raise ValueError(f"{text!r} is not HOST:PORT")
    return host.strip("[]") or "0.0.0.0", int(port)


def require_loopback(address: str, flag: str) -> None:
    """Check that a server without certificates listens on loopback only.

    Raises:
        StartError: the address is not a loopback address.
    """
    if not address or address.startswith("unix:"):
        return
    try:
        host, _ = split_host_port(address)
    except ValueError as error:
        raise StartError(f"{flag}: {error}") from error
    if host not in ("127.0.0.1", "::1", "localhost"):
        raise StartError(f"{flag} {address} is not a loopback address and needs a certificate, key and client CA")
