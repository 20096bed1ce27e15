"""Tells when a `with` statement has ended, even if an exception has kept its `__exit__` from running.

A signal handler can raise an exception before the first line of `__exit__`, where no `try` helps. But the statement
looks that method up before it calls `__enter__`, and drops it when it ends. A weak reference to the bound method
therefore dies with the statement. No traceback refers to a bound method, so a stored exception does not delay this.
"""

import weakref
from collections.abc import Callable
from types import MethodType
from typing import Any, cast

Statement = Callable[[], object]  # returns None once the statement has ended


class Watched:
    """The base of a context manager whose `__exit__` has the decorator `watched`."""

    _last_exit: Statement | None = None

    def _statement(self) -> Statement | None:
        """Return the statement that is calling `__enter__`, or None for another caller, such as an `ExitStack`."""
        method = self._last_exit
        return method if method and method() else None


class _WatchedExit:
    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function

    def __get__(self, manager: Watched | None, _class: object = None) -> Callable[..., Any]:
        if manager is None:
            return self._function
        method = MethodType(self._function, manager)
        manager._last_exit = weakref.ref(method)
        return method


def watched[F: Callable[..., Any]](function: F) -> F:
    return cast(F, _WatchedExit(function))
