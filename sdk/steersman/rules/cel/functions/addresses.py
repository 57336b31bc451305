"""`ip("10.0.0.1")` and `cidr("10.0.0.0/8")` and their methods."""

from __future__ import annotations

import ipaddress
from collections.abc import Callable
from ipaddress import IPv4Address, IPv4Interface, IPv6Address, IPv6Interface

from steersman.expression.v1.values_pb2 import Cidr, IpAddress
from steersman.rules.cel.functions import Function, T, function, message_type, method

_IP, _CIDR = message_type(IpAddress), message_type(Cidr)


def _address(text: str) -> IPv4Address | IPv6Address:
    found = ipaddress.ip_address(text)
    if isinstance(found, IPv6Address) and (found.ipv4_mapped is not None or found.scope_id is not None):
        raise ValueError(f"{text!r} must not be an IPv4 address in IPv6 form, nor have a zone")
    return found


def _interface(text: str) -> IPv4Interface | IPv6Interface:
    address, slash, length = text.partition("/")
    if not slash or not length.isdecimal() or (len(length) > 1 and length[0] == "0"):
        raise ValueError(f"{text!r} is not a network such as 10.0.0.0/8")
    _address(address)
    return ipaddress.ip_interface(text)


def _is_valid(parse: Callable[[str], object]) -> Callable[[str], bool]:
    def check(text: str) -> bool:
        try:
            parse(text)
        except ValueError:
            return False
        return True

    return check


def _contains_ip(network: Cidr, text: str) -> bool:
    address = _address(text)
    found = _interface(network.text).network
    return found.version == address.version and address in found


def _contains_network(network: Cidr, text: str) -> bool:
    inner, outer = _interface(text).network, _interface(network.text).network
    return inner.version == outer.version and inner.subnet_of(outer)  # type: ignore[arg-type]


def _test(property_name: str) -> Callable[[IpAddress], bool]:
    return lambda value: bool(getattr(ipaddress.ip_address(value.text), property_name))


def _is_global_unicast(value: IpAddress) -> bool:
    address = ipaddress.ip_address(value.text)
    is_broadcast = value.text == "255.255.255.255"
    is_other = address.is_unspecified or address.is_loopback or address.is_multicast or address.is_link_local
    return not is_other and not is_broadcast


def _is_link_local_multicast(value: IpAddress) -> bool:
    address = ipaddress.ip_address(value.text)
    return address in ipaddress.ip_network("224.0.0.0/24" if address.version == 4 else "ff02::/16")


FUNCTIONS: list[Function] = [
    function("ip", _IP, T.STRING, impl=lambda text: IpAddress(text=str(_address(text)))),
    function("isIP", T.BOOL, T.STRING, impl=_is_valid(_address)),
    function("ip.isCanonical", T.BOOL, T.STRING, impl=lambda text: str(_address(text)) == text),
    function("string", T.STRING, _IP, impl=lambda value: value.text),
    method("family", T.INT, _IP, impl=lambda value: ipaddress.ip_address(value.text).version),
    method("isUnspecified", T.BOOL, _IP, impl=_test("is_unspecified")),
    method("isLoopback", T.BOOL, _IP, impl=_test("is_loopback")),
    method("isLinkLocalUnicast", T.BOOL, _IP, impl=_test("is_link_local")),
    method("isLinkLocalMulticast", T.BOOL, _IP, impl=_is_link_local_multicast),
    method("isGlobalUnicast", T.BOOL, _IP, impl=_is_global_unicast),
    function("cidr", _CIDR, T.STRING, impl=lambda text: Cidr(text=str(_interface(text)))),
    function("isCIDR", T.BOOL, T.STRING, impl=_is_valid(_interface)),
    function("string", T.STRING, _CIDR, impl=lambda value: value.text),
    method("containsIP", T.BOOL, _CIDR, T.STRING, impl=_contains_ip),
    method("containsIP", T.BOOL, _CIDR, _IP, impl=lambda network, value: _contains_ip(network, value.text)),
    method("containsCIDR", T.BOOL, _CIDR, T.STRING, impl=_contains_network),
    method("containsCIDR", T.BOOL, _CIDR, _CIDR, impl=lambda one, other: _contains_network(one, other.text)),
    method("ip", _IP, _CIDR, impl=lambda value: IpAddress(text=str(_interface(value.text).ip))),
    method("masked", _CIDR, _CIDR, impl=lambda value: Cidr(text=str(_interface(value.text).network))),
    method("prefixLength", T.INT, _CIDR, impl=lambda value: _interface(value.text).network.prefixlen),
]
