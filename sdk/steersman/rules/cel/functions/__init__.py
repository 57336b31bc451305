"""Kubernetes' functions for CEL, a module for each of its libraries."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from cel_expr_python import cel
from google.protobuf.message import Message

T = cel.Type


def message_type(message: type[Message]) -> cel.Type:
    """Return the type of a message."""
    return T(message.DESCRIPTOR.full_name)


@dataclass(frozen=True)
class Function:
    """A function with one list of parameters. A method's first parameter is the value before the dot."""

    name: str
    returns: cel.Type
    parameters: tuple[cel.Type, ...]
    implementation: Callable[..., Any]
    is_method: bool


def function(name: str, returns: cel.Type, *parameters: cel.Type, impl: Callable[..., Any]) -> Function:
    """Declare a function."""
    return Function(name, returns, parameters, impl, is_method=False)


def method(name: str, returns: cel.Type, *parameters: cel.Type, impl: Callable[..., Any]) -> Function:
    """Declare a method."""
    return Function(name, returns, parameters, impl, is_method=True)


def declared(functions: Iterable[Function]) -> cel.CelExtension:
    """Return functions for the type checker."""
    return _extension(functions)


def implemented(functions: Iterable[Function]) -> cel.CelExtension:
    """Return functions for the runtime.

    The runtime does not tell messages apart, so functions that differ in nothing else get a common implementation.
    """
    alike: dict[tuple[object, ...], list[Function]] = {}
    for each in functions:
        kinds = tuple("message" if type_.is_message() else type_.name() for type_ in each.parameters)
        alike.setdefault((each.name, each.is_method, kinds), []).append(each)
    return _extension(
        replace(group[0], implementation=_dispatcher(group)) if len(group) > 1 else group[0] for group in alike.values()
    )


def _extension(functions: Iterable[Function]) -> cel.CelExtension:
    # As an extension, functions can add to those of the engine, such as `string`.
    overloads: dict[str, list[cel.Overload]] = {}
    for each in functions:
        types = "_".join(type_.name() for type_ in each.parameters)
        overload = cel.Overload(
            f"{each.name}_{'method' if each.is_method else 'function'}_{types}",
            each.returns,
            list(each.parameters),
            is_member=each.is_method,
            impl=each.implementation,
        )
        overloads.setdefault(each.name, []).append(overload)
    return cel.CelExtension("kubernetes", [cel.FunctionDecl(name, each) for name, each in overloads.items()])


def _dispatcher(functions: Sequence[Function]) -> Callable[..., Any]:
    """Return an implementation that chooses a function by the types of the messages that it gets."""
    by_types = {
        tuple(each.name() for each in function.parameters if each.is_message()): function.implementation
        for function in functions
    }

    def call(*arguments: Any) -> Any:
        types = tuple(each.DESCRIPTOR.full_name for each in arguments if isinstance(each, Message))
        implementation = by_types.get(types)
        if implementation is None:
            raise ValueError(f"no such function for {', '.join(types)}")
        return implementation(*arguments)

    return call
