"""The proxy settings of a machine. test_runtime_settings.py pulls through a proxy."""

import pytest

from host.services import http_proxy


@pytest.mark.parametrize(
    ("given", "saved"),
    [
        ("proxy.test:3128", "http://proxy.test:3128"),
        ("http://[fd00::1]:3128/", "http://[fd00::1]:3128"),
        ("http://corp\\ann:a'b #$@/:@proxy.test", "http://corp%5Cann:a%27b%20%23%24%40%2F%3A@proxy.test"),
        ("http://ann:a%40b@proxy.test", "http://ann:a%40b@proxy.test"),
    ],
)
def test_a_proxy_is_saved_in_a_form_that_all_programs_read(tmp_path, given, saved):
    file = tmp_path / "proxy.env"
    assert "ann" not in http_proxy.adopt({"https_proxy": given, "no_proxy": "a, b"}, file)
    assert http_proxy.read(file) == {"HTTPS_PROXY": saved, "NO_PROXY": "a,b"}
    assert file.stat().st_mode & 0o777 == 0o600
    assert "differ" in http_proxy.adopt({"https_proxy": "other.test"}, file)
    assert http_proxy.read(file)["HTTPS_PROXY"] == saved


@pytest.mark.parametrize(
    "line", ["HTTP_PROXY=http://ann:s3cret", "HTTP_PROXY=ftp://s3cret@a", "PATH=s3cret", "NO_PROXY=s3cret'"]
)
def test_an_invalid_line_is_named_without_its_value(tmp_path, line):
    (tmp_path / "proxy.env").write_text(f'# Office\nexport https_proxy="a:1"\n{line}\n')
    with pytest.raises(http_proxy.ProxyError, match=r"proxy\.env:3: ") as raised:
        http_proxy.read(tmp_path / "proxy.env")
    assert "s3cret" not in str(raised.value)
