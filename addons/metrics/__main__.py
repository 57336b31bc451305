"""`python -m addons.metrics`: configures VictoriaMetrics and becomes its process."""

from __future__ import annotations

import os
import shutil
from collections.abc import Sequence

from addons.metrics import flags, scrape_config, tenant_labels


def main(arguments: Sequence[str] | None = None) -> None:
    """Write the configuration, and replace this process by VictoriaMetrics."""
    given = flags.parser().parse_args(arguments)
    if shutil.which(flags.ENGINE) is None:
        raise SystemExit(f"error: {flags.ENGINE} is not installed; on Debian: apt install {flags.ENGINE}")
    cluster = scrape_config.Cluster(
        given.controllers, given.certificates_dir, given.cloud, given.ingress, given.interval
    )
    given.data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
    (given.data_dir / "scrape.json").write_text(scrape_config.render(cluster))
    tenant_labels.start(given.data_dir / flags.RELABEL_RULES, given.bind_address, cluster)
    words = flags.command(given)
    os.execvp(words[0], words)


if __name__ == "__main__":
    main()
