"""Old members of today's classes, and old arguments of today's functions.

Members are descriptors: a `__getattr__` would slow down the access to every other attribute of the class.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import AsyncIterable, Callable, Iterable, Mapping, Sequence
from types import MethodType, ModuleType

from steersman.deprecated.names import ADAPTERS, CALLS, RENAMED, SUBCLASSED
from steersman.deprecated.warning import warn, warn_renamed

Function = Callable[..., object]


def _pod(arguments: Sequence[object], keywords: Mapping[str, object]) -> object:
    return arguments[1] if len(arguments) > 1 else keywords.get("pod")


def _has_requests(arguments: Sequence[object], keywords: Mapping[str, object]) -> bool:
    first = _pod(arguments, keywords)
    is_stream = isinstance(first, AsyncIterable | Iterable) and not isinstance(first, str)
    return "requests" in keywords or (is_stream and len(arguments) == 2 and not keywords)


_IS_OLD_CALL: dict[str, Callable[[Sequence[object], Mapping[str, object]], bool]] = {
    "path": lambda _, keywords: "path" in keywords,
    "requests": _has_requests,
    "a PodLogsRequest": lambda arguments, keywords: type(_pod(arguments, keywords)).__name__ == "PodLogsRequest",
    "no identity": lambda arguments, keywords: len(arguments) < 8 and "identity" not in keywords,
}


def install(module: ModuleType, members: Iterable[str], calls: Iterable[str]) -> None:
    """Add old members ("Class.member") and old calls ("function", "Class.method") to the objects of a module."""
    for path in members:
        key, (class_name, name) = f"{module.__name__}:{path}", path.split(".")
        owner = getattr(module, class_name)
        if key in ADAPTERS:
            setattr(owner, name, _OldMethod(path, *ADAPTERS[key]))
        else:
            is_method = inspect.isfunction(getattr(owner, RENAMED[key], None))
            setattr(owner, name, (_OldMember if is_method else _OldAttribute)(class_name, name, RENAMED[key]))
        owner.__dir__ = _todays_names
        if f"{module.__name__}:{class_name}" in SUBCLASSED:
            owner.__init_subclass__ = classmethod(functools.partial(_adopt_old_members, owner))
    for path in calls:
        class_name, _, name = path.rpartition(".")
        owner = getattr(module, class_name) if class_name else module
        setattr(owner, name, _with_old_call(getattr(owner, name), *CALLS[f"{module.__name__}:{path}"]))


def _resolve(name: str) -> Function:
    from pkgutil import resolve_name

    function: Function = resolve_name(name)
    return function


def _with_old_call(function: Function, kind: str, adapter: str, text: str) -> Function:
    is_old = _IS_OLD_CALL[kind]

    @functools.wraps(function)
    def call(*arguments: object, **keywords: object) -> object:
        if not is_old(arguments, keywords):
            return function(*arguments, **keywords)
        warn(text)
        return _resolve(adapter)(*arguments, **keywords)

    if inspect.iscoroutinefunction(function):
        # For `unittest.mock`, which makes an AsyncMock of a coroutine function. Python 3.11 has a private mark only.
        import asyncio

        if mark := getattr(inspect, "markcoroutinefunction", None):
            mark(call)
        else:
            vars(call)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
    return call


class _OldMethod:
    """A method that an adapter keeps."""

    def __init__(self, old: str, adapter: str, advice: str) -> None:
        self._old, self._adapter, self._advice = old, adapter, advice

    def __get__(self, instance: object, owner: type) -> object:
        if instance is None:
            return _resolve(self._adapter)
        warn_renamed(self._old, self._advice)
        return MethodType(_resolve(self._adapter), instance)


class _OldMember:
    """A renamed member. An attribute of a user's subclass may have its name."""

    def __init__(self, class_name: str, old: str, new: str) -> None:
        self._class_name, self._old = class_name, old
        self.new = new

    def _warn(self) -> None:
        warn_renamed(f"{self._class_name}.{self._old}", f"{self._class_name}.{self.new}")

    def __get__(self, instance: object, owner: type) -> object:
        # Tools that walk through a class, such as pydoc and mock, get no warning.
        if instance is not None:
            self._warn()
        # For `super().OLD` in a subclass that defines the old name, where the new one leads back to that.
        adopters = [each for each in owner.__mro__ if isinstance(vars(each).get(self.new), _Adopted)]
        holder = owner if instance is None else instance
        return getattr(super(adopters[-1], holder) if adopters else holder, self.new)


class _OldAttribute(_OldMember):
    """A renamed member that can be assigned."""

    def __set__(self, instance: object, value: object) -> None:
        self._warn()
        setattr(instance, self.new, value)


class _Adopted:
    """Today's name of a member that a user's subclass defines under its old name."""

    def __init__(self, old: str) -> None:
        self._old = old

    def __get__(self, instance: object, owner: type) -> object:
        return getattr(owner if instance is None else instance, self._old)


def _adopt_old_members(base: type, subclass: type, **keywords: object) -> None:
    super(base, subclass).__init_subclass__(**keywords)  # type: ignore[arg-type]
    for old, member in vars(base).items():
        if not isinstance(member, _OldMember) or member.new in vars(subclass):
            continue
        # It may come from a mixin.
        own, todays = inspect.getattr_static(subclass, old), inspect.getattr_static(subclass, member.new)
        if own is not member and not isinstance(todays, _Adopted) and _fits(own, todays):
            warn_renamed(f"{base.__name__}.{old}", f"{base.__name__}.{member.new}")
            setattr(subclass, member.new, _Adopted(old))


def _fits(own: object, todays: object) -> bool:
    """Return whether a member can stand for today's: a later program may use the old name for something else."""
    if not inspect.isfunction(todays):
        return True
    return inspect.isfunction(own) and own.__code__.co_argcount == todays.__code__.co_argcount


def _todays_names(instance: object) -> list[str]:
    """Return `dir(instance)` without old names."""
    every = object.__dir__(instance)
    old = _OldMember | _OldMethod
    return [name for name in every if not isinstance(inspect.getattr_static(instance, name, None), old)]
