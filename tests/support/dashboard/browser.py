"""Chromium."""

import shutil
from collections.abc import AsyncIterator

import pytest
from playwright.async_api import Page, async_playwright, expect

# No test judges speed.
expect.set_options(timeout=30_000)


@pytest.fixture
async def empty_page() -> AsyncIterator[Page]:
    """Start a browser; the test fails if a page has an error."""
    errors: list[str] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        found = await browser.new_page(ignore_https_errors=True)
        found.on("pageerror", lambda error: errors.append(str(error)))
        found.on("console", lambda message: errors.append(message.text) if message.type == "error" else None)
        yield found
        await browser.close()
    assert not errors
