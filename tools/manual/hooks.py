"""Hooks of MkDocs, which make a site of pages that are written to be read in the repository.

The navigation comes from docs/README.md. A file outside of docs/ that a page links to becomes a page below
`repository/`, so the site needs no other host.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

Navigation = list["str | dict[str, str | Navigation]"]

_BLOCK = r"^ *(?P<fence>```+)(?s:.*?)^ *(?P=fence)$"
# Code matches too, without the group `path`, so that text in it is not taken for a link.
_LINK = re.compile(rf"{_BLOCK}|`[^`]+`|\]\((?P<path>[^)#: ]+)(?=[#)])", re.MULTILINE)
# Tests read the word after the language, as in "```go main.go". Python-Markdown would not see a block.
_FENCE_WITH_WORDS = re.compile(r"^( *```\w+) .*$", re.MULTILINE)


def on_config(config: MkDocsConfig) -> None:
    """Make the navigation from the headings of the index, and the first link of each item."""
    docs = Path(config.docs_dir).resolve()
    levels: list[Navigation] = [[{"Contents": "README.md"}]]
    for line in (docs / "README.md").read_text().splitlines():
        if heading := re.fullmatch(r"#(#+) (.*)", line):
            del levels[len(heading[1]) :]
            section: Navigation = []
            levels[-1].append({heading[2]: section})
            levels.append(section)
        elif item := re.match(r"- \[(.+?)\]\(([^)#]+)", line):
            levels[-1].append({item[1]: _navigation_of((docs / item[2]).resolve(), docs)})
    config.nav = levels[0]


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Add the linked files of the repository, and point the links at them."""
    docs = Path(config.docs_dir).resolve()
    pending = [(docs / file.src_uri, file) for file in files.documentation_pages()]
    while pending:
        source, file = pending.pop()
        for target in _targets(file.content_string, source):
            if _is_outside(target, docs) and _uri(target, docs) not in files.src_uris:
                added = File.generated(config, _uri(target, docs), content=_as_page(target, docs.parent))
                files.append(added)
                pending.append((target, added))
        file.content_string = _FENCE_WITH_WORDS.sub(r"\1", _with_site_links(file.content_string, source, docs))


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Remove the backslash that a pipe needs in a table. Python-Markdown keeps it in code."""
    return re.sub(r"<td>.*</td>", lambda cell: cell[0].replace(r"\|", "|"), html)


def _navigation_of(page: Path, docs: Path) -> str | Navigation:
    """Return a page, or for the README of a directory of the manual, also the pages in its tables."""
    if page.name != "README.md" or not page.is_relative_to(docs):
        return _uri(page, docs)
    rows = "\n".join(line for line in page.read_text().splitlines() if line.startswith("|"))
    listed = [_uri(each, docs) for each in _targets(rows, page) if each.parent == page.parent]
    return [{"Overview": _uri(page, docs)}, *dict.fromkeys(listed)]


def _resolve(link: str, source: Path) -> Path:
    target = ((source if source.is_dir() else source.parent) / link).resolve()
    return target / "README.md" if (target / "README.md").exists() else target


def _targets(text: str, source: Path) -> list[Path]:
    return [_resolve(match["path"], source) for match in _LINK.finditer(text) if match["path"]]


def _is_outside(path: Path, docs: Path) -> bool:
    """Return whether a path exists in the repository, but not in the manual."""
    return path.exists() and path.is_relative_to(docs.parent) and not path.is_relative_to(docs)


def _uri(path: Path, docs: Path) -> str:
    if not _is_outside(path, docs):
        # MkDocs reports it if it is missing.
        return os.path.relpath(path, docs)
    # MkDocs leaves out names that begin with a dot.
    return f"repository/{path.relative_to(docs.parent)}".replace("/.", "/_").removesuffix(".md") + ".md"


def _with_site_links(text: str, source: Path, docs: Path) -> str:
    directory = Path(_uri(source, docs)).parent

    def replace(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        return "](" + os.path.relpath(_uri(_resolve(match["path"], source), docs), directory)

    return _LINK.sub(replace, text)


def _as_page(path: Path, root: Path) -> str:
    if path.suffix == ".md":
        return path.read_text()
    title = f"# `{path.relative_to(root)}`\n\n"
    if path.is_dir():
        names = sorted(each.name for each in path.iterdir() if not each.name.startswith((".", "__")))
        return title + "".join(f"- [`{name}`]({name})\n" for name in names)
    return f"{title}``````\n{path.read_text(errors='replace').rstrip()}\n``````\n"
