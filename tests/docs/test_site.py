"""The site shows what the pages show in the repository, and needs no other host."""

import re
import subprocess
import sys
from collections import Counter
from functools import partial
from html import unescape
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from markdown_it import MarkdownIt
from playwright.async_api import expect

from tests.docs.programs import REPOSITORY
from tests.support.dashboard.browser import empty_page  # noqa: F401

pytestmark = pytest.mark.slow


def build(configuration, site):
    words = [sys.executable, "-m", "mkdocs", "build", "--config-file", configuration, "--site-dir", site]
    return subprocess.run(words, capture_output=True, text=True)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    made = tmp_path_factory.mktemp("site")
    done = build(REPOSITORY / "mkdocs.yml", made)
    assert done.returncode == 0, done.stderr
    return made


def content(html):
    """Count the blocks and the words of a page."""
    blocks = re.findall(r"<(?:li|ol|ul|pre|td|h\d)\b", html)
    text = re.sub(r'<a class="headerlink".*?</a>|<[^>]+>', " ", html)
    return Counter([*blocks, *unescape(text).split()])


def test_pages_have_the_same_blocks_and_words_as_in_commonmark(site):
    commonmark = MarkdownIt().enable("table")
    differences = {}
    for page in site.rglob("*.html"):
        name = str(page.relative_to(site).with_suffix(".md")).replace("index.md", "README.md")
        source = REPOSITORY / f"docs/{name}".removeprefix("docs/repository/")
        if source.exists():
            shown = content(page.read_text().partition('itemprop="articleBody">')[2].partition("<footer>")[0])
            wanted = content(commonmark.render(source.read_text()))
            differences[name] = (shown - wanted) + (wanted - shown)
    assert {"tutorial.md", "repository/CHANGELOG.md"} <= differences.keys()
    wrong = {name: list(found)[:10] for name, found in differences.items() if found}
    assert not wrong, f"put an empty line before each list, and indent blocks in lists by four spaces: {wrong}"


def test_nothing_is_loaded_from_another_host(site):
    outside = re.compile(r"""(?:\bsrc=|<link[^>]*href=|url\(|@import )["']?(?:https?:)?//""")
    assert not [path for path in (*site.rglob("*.html"), *site.rglob("*.css")) if outside.search(path.read_text())]


def test_a_linked_source_file_is_a_page(site):
    page = "repository/examples/guestbook/web.yaml.html"
    assert f'href="{page}"' in (site / "tutorial.html").read_text()
    assert (REPOSITORY / "examples/guestbook/web.yaml").read_text().strip() in unescape((site / page).read_text())


def test_broken_links_and_unlisted_pages_fail_the_build(tmp_path):
    (tmp_path / "mkdocs.yml").write_text((REPOSITORY / "mkdocs.yml").read_text())
    (tmp_path / "tools").symlink_to(REPOSITORY / "tools")
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/README.md").write_text("# A\n\n[a](no-page.md) [b](#no-heading) [c](../no_source.py)\n")
    (tmp_path / "docs/unlisted.md").write_text("# B\n")
    done = build(tmp_path / "mkdocs.yml", tmp_path / "site")
    assert done.returncode != 0
    assert "Aborted with 4 warnings" in done.stdout + done.stderr


@pytest.fixture
def address(site):
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=site)) as server:
        Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.long
@pytest.mark.browser
async def test_the_search_finds_flags_identifiers_and_error_messages(address, empty_page):  # noqa: F811
    for query, section in {
        "--patient": "install.html#slow-machines",
        "wait_for_server": "sdk/connecting.html#while-the-apiserver-is-unavailable",
        "error: the store has no quorum": "recovery.html#the-majority-is-lost",
    }.items():
        await empty_page.goto(f"{address}/search.html?q={query}")
        await expect(empty_page.locator(f'article a[href="./{section}"]')).to_be_visible(timeout=60_000)
