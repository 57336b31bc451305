"""Command-line flags of the metrics addon, and the command line of VictoriaMetrics that they mean."""

from __future__ import annotations

import argparse
from pathlib import Path

from steersman.server import flags

EXAMPLES = """\
  python -m addons.metrics --data-dir /var/lib/steersman/metrics --certificates-dir /etc/steersman/pki \\
    --controllers 10.0.0.1:10252
"""
ENGINE = "victoria-metrics"
RELABEL_RULES = "relabel.json"


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Collects the metrics of all components of a cluster, and answers PromQL on the loopback."
    result = flags.parser("addons.metrics", text, examples=EXAMPLES)
    result.add_argument("--data-dir", type=Path, required=True, metavar="DIR", help="folder of the database")
    result.add_argument(
        "--certificates-dir", type=Path, required=True, metavar="DIR", help="folder of a control plane's certificates"
    )
    result.add_argument(
        "--controllers",
        required=True,
        metavar="HOST:PORT",
        help="metrics address of controllers; they know all machines",
    )
    result.add_argument("--cloud", action="store_true", help="the control planes have a cloud-controller-manager")
    result.add_argument("--ingress", action="store_true", help="the control planes have the ingress addon")
    result.add_argument(
        "--bind-address",
        default="127.0.0.1:8428",
        metavar="HOST:PORT",
        help="address for queries, without authentication",
    )
    result.add_argument("--retention", default="7d", metavar="TIME", help="age at which samples are deleted")
    result.add_argument("--interval", type=float, default=15.0, metavar="S", help="time between two samples")
    return result


def command(given: argparse.Namespace) -> list[str]:
    """Return the command line of VictoriaMetrics."""
    return [
        ENGINE,
        f"-storageDataPath={given.data_dir / 'data'}",
        f"-promscrape.config={given.data_dir / 'scrape.json'}",
        f"-promscrape.httpSDCheckInterval={given.interval:g}s",
        f"-relabelConfig={given.data_dir / RELABEL_RULES}",
        f"-httpListenAddr={given.bind_address}",
        f"-retentionPeriod={given.retention}",
        # It stops to store before the disk is full, and continues when there is space again.
        "-storage.minFreeDiskSpaceBytes=500MB",
        "-memory.allowedBytes=64MB",
        "-search.maxQueryDuration=20s",
        "-search.maxSamplesPerQuery=50000000",
        "-search.latencyOffset=5s",
        "-loggerLevel=WARN",
    ]
