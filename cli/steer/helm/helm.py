"""The program `helm` as renderer of charts.

It reads folders, archives, repositories and OCI registries. Of the cluster it sees what `KubernetesView` shows, so that
rendering changes nothing.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from steersman._base import file_tree
from steersman._yaml.text import dump, load

from steer.errors import CommandError
from steer.helm import values_files
from steer.helm.lookup_server import KubernetesView
from steer.output.sanitizer import Sanitizer

# Environment variable with the path of the program.
PROGRAM = "STEER_HELM"
TIMEOUT_S = 300
OUTPUT_BYTES_MAX = 64 * 1024 * 1024
ERROR_BYTES_MAX = 64 * 1024
_MISSING = (
    "helm renders charts and was not found: install Helm 4 (https://helm.sh/docs/intro/install, or the package "
    f"kubernetes-helm of conda-forge), or set {PROGRAM} to its path"
)
_UNKNOWN_KIND = "no matches for kind"
# Its values are those that the user gave, merged by Helm's own rules.
_EMPTY_CHART = "apiVersion: v2\nname: values\nversion: 0.0.0\n"


@dataclass(frozen=True)
class ChartReference:
    """A chart and the flags with which `helm` finds and configures it.

    Attributes:
        chart: a folder, an archive, a URL, REPOSITORY/NAME or an oci:// reference.
        source_flags: flags that select repository and version.
        value_flags: flags that set values.
    """

    chart: str
    source_flags: tuple[str, ...] = ()
    value_flags: tuple[str, ...] = ()


@dataclass(frozen=True)
class RenderedChart:
    """The result of rendering a chart.

    Attributes:
        name: name of the chart.
        version: its version.
        app_version: the version of its program; may be empty.
        manifest: all objects as YAML, with custom resource definitions and hooks.
        values: the values that the user gave, as JSON.
        notes: the chart's message to the user.
    """

    name: str
    version: str
    app_version: str
    manifest: str
    values: str = "{}"
    notes: str = ""


class Helm:
    """The installed program."""

    def __init__(self) -> None:
        """Find the program.

        Raises:
            CommandError: it is not installed.
        """
        found = shutil.which(os.environ.get(PROGRAM) or "helm")
        if found is None:
            raise CommandError(_MISSING)
        self._path = found

    def render(
        self,
        reference: ChartReference,
        release: str,
        view: KubernetesView,
        *,
        is_upgrade: bool,
        former_values: str = "{}",
    ) -> RenderedChart:
        """Render a chart for a release.

        Args:
            reference: the chart.
            release: name of the release.
            view: the cluster, for `lookup`, and the namespace of the release.
            is_upgrade: whether the release exists.
            former_values: values as JSON, over which those of the flags win.

        Raises:
            CommandError: `helm` refused the chart or its values.
        """
        chart = [*reference.source_flags, "--", reference.chart]
        described = load(self._run("show", "chart", *chart))
        view.announce(self._run("show", "crds", *chart))
        named = ["--", release, reference.chart]
        with file_tree.temporary_directory() as folder:
            value_flags = values_files.with_copies(reference.value_flags, Path(folder))
            if former_values != "{}":
                former = Path(folder, "former.yaml")
                former.write_text(dump([json.loads(former_values)]), encoding="utf-8")
                value_flags.insert(0, f"--values={former}")
            flags = [*reference.source_flags, *value_flags, "--namespace", view.namespace]
            upgrade = ["--is-upgrade"] if is_upgrade else []
            with view.serve(Path(folder)) as config:
                manifest = self._template(config, [*flags, *upgrade, *named])
            return RenderedChart(
                name=str(described["name"]),
                version=str(described["version"]),
                app_version=str(described.get("appVersion") or ""),
                manifest=manifest,
                values=self._values(value_flags),
                notes=self._notes(flags, named),
            )

    def _template(self, config: Path, words: Sequence[str]) -> str:
        command = ["template", "--include-crds"]
        # The flags leave the checks of the objects to `steer`.
        server = [f"--kubeconfig={config}", "--dry-run=server", "--disable-openapi-validation", "--take-ownership"]
        try:
            return self._run(*command, *server, *words)
        except CommandError as error:
            if _UNKNOWN_KIND not in str(error):
                raise
        # Its templates define the kind, or the cluster lacks it, which is found when the manifest is read.
        return self._run(*command, *words)

    def _values(self, flags: Sequence[str]) -> str:
        """Return the merged values that flags set."""
        if not flags:
            return "{}"
        with file_tree.temporary_directory() as folder:
            Path(folder, "Chart.yaml").write_text(_EMPTY_CHART)
            return json.dumps(self._install_data(*flags, "--", "values", folder).get("config") or {})

    def _notes(self, flags: Sequence[str], named: Sequence[str]) -> str:
        try:
            notes = self._install_data(*flags, *named)["info"].get("notes")
        except CommandError:
            # The chart has been rendered. It refuses only this second time, which cannot be said to be an upgrade.
            return ""
        return str(notes or "").strip()

    def _install_data(self, *words: str) -> dict[str, Any]:
        data: dict[str, Any] = json.loads(self._run("install", "--dry-run=client", "--output=json", *words))
        return data

    def _run(self, *words: str) -> str:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("HELM_KUBE")}
        # Files instead of pipes: a template can print without end.
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            try:
                code = subprocess.run(
                    [self._path, *words],
                    env={**environment, "KUBECONFIG": os.devnull},
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=errors,
                    timeout=TIMEOUT_S,
                    check=False,
                ).returncode
            except subprocess.TimeoutExpired:
                raise CommandError(f"helm {words[0]} did not finish within {TIMEOUT_S} s") from None
            except OSError as error:
                raise CommandError(f"{self._path} cannot be run: {error.strerror}") from error
            if code:
                errors.seek(0)
                raise CommandError(_reason(Sanitizer().text(errors.read(ERROR_BYTES_MAX), final=True), words[0]))
            if output.tell() > OUTPUT_BYTES_MAX:
                raise CommandError(f"the chart renders to more than {OUTPUT_BYTES_MAX >> 20} MiB")
            output.seek(0)
            return output.read().decode("utf-8", "replace")


def _reason(said: str, verb: str) -> str:
    """Return the error that `helm` printed, without its warnings and its advice on flags that `steer` lacks."""
    _, found, reason = f"\n{said}".partition("\nError: ")
    if "unknown flag" in reason or "unknown shorthand" in reason:
        return f"this helm does not know a flag that steer needs: install Helm 4 ({reason.splitlines()[0]})"
    reason = reason.partition("\n\nUse --debug")[0].strip()
    return f"helm: {reason}" if found and reason else f"helm {verb} failed: {said.strip()[-500:]}"
