"""Kubernetes' functions, with the examples of its documentation: each expression is true."""

from __future__ import annotations

import pytest
from steersman.expression.v1.values_pb2 import Authorizer
from steersman.rules.cel.environment import BOOL, Environment, EvaluationError, ExpressionError
from steersman.rules.cel.field_names import FieldNames
from steersman.rules.cel.functions.authorizer import AccessQuestion

ENVIRONMENT = Environment(FieldNames(), {"authorizer": Authorizer.DESCRIPTOR})

LISTS = """
['a', 'b'].isSorted() && !['b', 'a'].isSorted()
[1, 3].sum() == 4 && [1.0, 3.0].sum() == 4.0 && [].sum() == 0
[1, 3].min() == 1 && [1, 3].max() == 3
['a', 'b', 'b'].indexOf('b') == 1 && ['a', 'b', 'b'].lastIndexOf('b') == 2 && [1].indexOf(3) == -1
['a', 'b'].join(',') == 'a,b'
[3, 1, 2].sort() == [1, 2, 3]
sets.contains([1, 2, 3], [2]) && sets.intersects([1], [1, 2]) && sets.equivalent([1, 1], [1])
{'a': 1}.all(key, value, value == 1) && [1, 2].transformList(i, v, i + v) == [1, 3]
"""
PATTERNS = """
'abc 123'.find('[0-9]+') == '123' && 'abc'.find('[0-9]+') == ''
'123 abc 456'.findAll('[0-9]+') == ['123', '456'] && '123 abc 456'.findAll('[0-9]+', 1) == ['123']
'a-b'.matches('^[a-z-]+$')
"""
TEXT = """
'Hello'.lowerAscii() == 'hello' && 'a,b'.split(',') == ['a', 'b'] && 'aba'.replace('a', 'c') == 'cbc'
'%s has %d'.format(['web', 3]) == 'web has 3'
cel.bind(n, 'web', n + n) == 'webweb'
optional.of('a').orValue('b') == 'a' && {}[?'a'].orValue('b') == 'b'
"""
URLS = """
url('https://example.com:80/').getHost() == 'example.com:80'
url('https://example.com/').getHostname() == 'example.com' && url('https://[::1]:80/').getHostname() == '::1'
url('https://example.com:80/').getPort() == '80' && url('/path').getPort() == ''
url('/a b'.replace(' ', '%20')).getEscapedPath() == '/a%20b' && url('https://example.com/p').getScheme() == 'https'
url('https://example.com/path?k1=a&k2=b&k2=c').getQuery() == {'k1': ['a'], 'k2': ['b', 'c']}
isURL('https://user:pass@example.com:80/path?query=val#fragment') && isURL('/absolute-path')
!isURL('https://a:b:c/') && !isURL('../relative-path')
"""
QUANTITIES = """
quantity('50k').isInteger() && quantity('50k').asInteger() == 50000 && !quantity('500m').isInteger()
quantity('9999999999999999999999999999999999999G').asApproximateFloat() > 9.0
quantity('50k').add(20) == quantity('50020') && quantity('50k').sub(quantity('44k')) == quantity('6k')
quantity('200M').isGreaterThan(quantity('1M')) && quantity('1Gi').isLessThan(quantity('2Gi'))
quantity('200M').compareTo(quantity('0.2G')) == 0 && quantity('1Mi') == quantity('1024Ki')
quantity('-1').sign() == -1 && isQuantity('1.3Gi') && !isQuantity('200K')
"""
ADDRESSES = """
isIP('127.0.0.1') && isIP('::1') && !isIP('127.0.0.256') && !isIP('::ffff:1.2.3.4')
ip.isCanonical('127.0.0.1') && ip.isCanonical('2001:db8::abcd') && !ip.isCanonical('2001:DB8::ABCD')
ip('127.0.0.1').family() == 4 && ip('::1').family() == 6 && string(ip('::1')) == '::1'
ip('0.0.0.0').isUnspecified() && ip('127.0.0.1').isLoopback() && ip('169.254.169.254').isLinkLocalUnicast()
ip('224.0.0.1').isLinkLocalMulticast() && ip('192.168.0.1').isGlobalUnicast() && !ip('ff02::1').isGlobalUnicast()
isCIDR('192.168.0.0/16') && !isCIDR('192.168.0.0/')
cidr('192.168.0.0/24').containsIP('192.168.0.1') && !cidr('192.168.0.0/24').containsIP(ip('192.168.1.1'))
cidr('192.168.0.0/16').containsCIDR(cidr('192.168.10.0/24')) && !cidr('192.168.0.0/24').containsCIDR('192.168.0.0/16')
cidr('192.168.0.1/24').ip() == ip('192.168.0.1') && cidr('192.168.0.1/24').masked() == cidr('192.168.0.0/24')
cidr('192.168.0.0/16').prefixLength() == 16 && string(cidr('192.168.0.0/16')) == '192.168.0.0/16'
"""
VERSIONS = """
isSemver('1.0.0') && !isSemver('v1.0') && isSemver('v1.0', true) && !isSemver('200K')
semver('1.2.3').major() == 1 && semver('1.2.3').minor() == 2 && semver('1.2.3').patch() == 3
semver('1.2.3').isLessThan(semver('1.10.0')) && semver('1.2.3').compareTo(semver('1.2.3')) == 0
semver('1.0.0-rc.1').isLessThan(semver('1.0.0')) && semver('1.0.0-2').isLessThan(semver('1.0.0-10'))
"""
FORMATS = """
format.dns1123Label().validate('my-label-name') == optional.none()
!format.dns1123Label().validate('web').hasValue() && format.dns1123Label().validate('Web').value().size() == 1
format.dns1123LabelPrefix().validate('web-') == optional.none() && format.labelValue().validate('a b').hasValue()
format.uuid().validate('123e4567-e89b-12d3-a456-426614174000') == optional.none()
"""
AUTHORIZER = """
authorizer.group('apps').resource('deployments').namespace('default').check('create').allowed()
!authorizer.group('').resource('pods').subresource('exec').check('create').allowed()
authorizer.group('apps').resource('deployments').namespace('default').check('create').reason() == 'because'
authorizer.path('/healthz').check('get').allowed()
authorizer.serviceAccount('default', 'builder').group('').resource('secrets').name('a').check('get').allowed()
"""
ALLOWED = {
    AccessQuestion("create", group="apps", resource="deployments", namespace="default"),
    AccessQuestion("get", path="/healthz"),
    AccessQuestion("get", ("default", "builder"), resource="secrets", name="a"),
}
EXPRESSIONS = [
    line
    for library in (
        LISTS,
        PATTERNS,
        TEXT,
        URLS,
        QUANTITIES,
        ADDRESSES,
        VERSIONS,
        FORMATS,
        AUTHORIZER,
    )
    for line in library.strip().splitlines()
]


def decide(question: AccessQuestion) -> str | None:
    return "because" if question in ALLOWED else None


@pytest.mark.parametrize("text", EXPRESSIONS)
def test_examples_of_the_documentation_hold(text: str) -> None:
    expression = ENVIRONMENT.compile(text, returns=BOOL)
    assert expression.evaluate({"authorizer": Authorizer()}, decide=decide) is True


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("quantity('1 GB').isInteger()", "'1 GB' is not a quantity"),
        ("quantity('500m').asInteger() == 1", "not an integer"),
        ("ip('1.2.3').family() == 4", "1.2.3"),
        ("semver('1').major() == 1", "not a semantic version"),
        ("[].min() == 1", "min of an empty list"),
        ("'a'.find('(') == ''", "invalid regular expression: missing"),
    ],
)
def test_functions_say_why_they_have_no_value(text: str, reason: str) -> None:
    with pytest.raises(EvaluationError, match=reason):
        ENVIRONMENT.compile(text).evaluate({})


def test_values_of_functions_have_types() -> None:
    with pytest.raises(ExpressionError, match="no matching overload"):
        ENVIRONMENT.compile("quantity('1').isLessThan(ip('::1'))")
    with pytest.raises(ExpressionError, match="no matching overload"):
        ENVIRONMENT.compile("authorizer.check('get').allowed()")
