"""WireGuard between machines of tests, with Debian's packages wireguard-go and wireguard-tools."""

from __future__ import annotations

import base64
import shutil

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey

from tests.support.prerequisites import need


def address(number: int) -> str:
    """Return a machine's address inside the VPN."""
    return f"198.19.0.{number}"


def script(own: int, peer: int, endpoint: str, *, is_mesh: bool) -> str:
    """Return shell commands that create wg0, on a machine with its own /run. A mesh is laid out as Tailscale's."""
    program = shutil.which("wireguard-go") or shutil.which("wireguard")
    need("wireguard-go", "wireguard-tools")
    private = base64.b64encode(bytes([own]) * 32).decode()
    public = base64.b64encode(X25519PrivateKey.from_private_bytes(bytes([peer]) * 32).public_key().public_bytes_raw())
    lines = [
        f"{program} wg0 >/dev/null 2>&1",
        f"echo {private} | wg set wg0 private-key /dev/stdin listen-port 51820 peer {public.decode()} "
        f"endpoint {endpoint}:51820 allowed-ips {address(peer)}/32",
        f"ip address add {address(own)}/{32 if is_mesh else 24} dev wg0",
        f"ip link set wg0 mtu {1280 if is_mesh else 1420} up",
    ]
    if is_mesh:
        lines += [
            f"ip route add {address(peer)} dev wg0 table 52 scope global",
            "ip rule | grep -q 'lookup 52' || ip rule add pref 5270 lookup 52",
        ]
    return "\n".join(lines)
