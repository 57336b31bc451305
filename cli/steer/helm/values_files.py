"""Files with values of a chart. `helm` refuses UTF-16 and JSON's escaped emoji, so it gets copies in plain YAML."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from steersman._yaml import text

from steer.errors import CommandError

_FLAG = "--values="


def with_copies(flags: Sequence[str], directory: Path) -> list[str]:
    """Return the flags of `helm` with copies in a directory in place of local files.

    Raises:
        CommandError: a file is unreadable, invalid or beyond the limits of manifests.
    """
    result = list(flags)
    for index, flag in enumerate(flags):
        source = Path(flag.removeprefix(_FLAG))
        # URLs and missing files are left to `helm`.
        if flag.startswith(_FLAG) and source.exists():
            copy = directory / f"values-{index}.yaml"
            copy.write_text(_as_yaml(source), encoding="utf-8")
            result[index] = f"{_FLAG}{copy}"
    return result


def _as_yaml(source: Path) -> str:
    try:
        documents = list(text.documents(text.read_file(source)))
    except text.SyntaxProblem as error:
        raise CommandError(f"{source}:{error.line}: {error.reason}") from error
    except (text.UnreadableText, OSError) as error:
        raise CommandError(f"{source}: {getattr(error, 'strerror', None) or error}") from error
    for document in documents:
        if not isinstance(document.data, dict):
            raise CommandError(f"{source}:{document.line}: values must be a mapping")
    return text.dump(document.data for document in documents)
