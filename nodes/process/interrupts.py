"""Let signals (Ctrl-C, SIGTERM, a closed terminal) interrupt a client only while it is waiting.

An exception raised while a socket is being created or closed would leak the socket, and terminating its ZeroMQ context
would then block forever.
"""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Final

SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
"""The signals that terminate a command."""

_RETRY_AFTER_S: Final = 0.01


def interrupt_on_signals() -> None:
    """Make SIGTERM, SIGINT and SIGHUP raise KeyboardInterrupt.

    SIGINT is handled even if it was ignored, as it is for a shell's background commands. An ignored SIGHUP (`nohup`)
    stays ignored.
    """
    for signal_number in SIGNALS:
        if signal_number != signal.SIGHUP or signal.getsignal(signal_number) != signal.SIG_IGN:
            signal.signal(signal_number, signal.default_int_handler)
    _retry_discarded_interrupts()


def _retry_discarded_interrupts() -> None:
    """Interrupt again if Python discards a KeyboardInterrupt, as it does inside fork hooks and finalizers."""
    previous_hook = sys.unraisablehook

    def on_discarded_error(unraisable: sys.UnraisableHookArgs) -> None:
        if not issubclass(unraisable.exc_type, KeyboardInterrupt):
            previous_hook(unraisable)
            return
        # An exception in this hook is discarded too, so a timer sends the signal after the hook has returned.
        signal.signal(signal.SIGALRM, lambda *_: os.kill(os.getpid(), signal.SIGINT))
        signal.setitimer(signal.ITIMER_REAL, _RETRY_AFTER_S)

    sys.unraisablehook = on_discarded_error


@contextmanager
def ignore_interrupts() -> Iterator[None]:
    """Ignore SIGINT, SIGTERM and SIGHUP during the block. Use this only for cleanup that is sure to finish."""
    previous_handlers = {signal_number: signal.signal(signal_number, signal.SIG_IGN) for signal_number in SIGNALS}
    try:
        yield
    finally:
        for signal_number, handler in previous_handlers.items():
            signal.signal(signal_number, handler)


def defer_interrupts() -> AbstractContextManager[None]:
    """Defer interrupts during the block, except inside nested `interruptible` blocks.

    The calling thread must be the only one that receives signals. libzmq's threads never do.
    """
    return _with_signal_mask(signal.SIG_BLOCK)


def interruptible() -> AbstractContextManager[None]:
    """Allow interrupts during the block. A deferred signal is delivered immediately."""
    return _with_signal_mask(signal.SIG_UNBLOCK)


@contextmanager
def _with_signal_mask(how: int) -> Iterator[None]:
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    try:
        signal.pthread_sigmask(how, SIGNALS)
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)
