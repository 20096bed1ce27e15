"""Tells a time limit that is an ordinary exception, such as Celery's soft limit, from the failure of a callback."""

import traceback


def is_from_signal(error: BaseException) -> bool:
    """Report whether a signal handler has raised an exception.

    A handler is recognized by its argument, which is the frame that it has interrupted.
    """
    for frame, _ in traceback.walk_tb(error.__traceback__):
        for value in frame.f_locals.values():
            arguments = value if type(value) is tuple else (value,)  # it may take `*args`
            if frame.f_back and any(argument is frame.f_back for argument in arguments):
                return True
    return False
