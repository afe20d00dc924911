"""Close and reopen all sockets of a process after a key change."""

import time
from collections.abc import Callable
from typing import Final

from nodes.process.errors import BindFailed
from nodes.process.logs import logger
from nodes.process.loop import PollRegistry

REOPEN_WITHIN_S: Final = 10.0
"""How long to wait for a port that another program took while it was closed."""

TRY_AGAIN_S: Final = 0.1


def reopen(loop: PollRegistry, close: Callable[[], None], open_: Callable[[], None]) -> None:
    """Close all sockets and open them again, retrying while a port is in use.

    `close` must be idempotent and must cope with an `open_` that failed halfway. The retries block the whole process on
    purpose: a server without its ports must not act as primary.

    Raises BindFailed after REOPEN_WITHIN_S, so that a supervisor restarts the process. Returns early if the loop is
    stopping. In both cases all sockets are left closed.
    """
    close()
    give_up_s = time.monotonic() + REOPEN_WITHIN_S
    is_logged = False
    while True:
        try:
            open_()
        except BindFailed as error:
            close()
            if loop.is_stopping:
                return
            if time.monotonic() >= give_up_s:
                raise BindFailed(
                    f"{error}; the port was released for a key change and was still in use {REOPEN_WITHIN_S:g} s later"
                ) from None
            if not is_logged:
                logger().warning("waiting for a port", why=str(error), within_s=REOPEN_WITHIN_S)
                is_logged = True
            time.sleep(TRY_AGAIN_S)
        else:
            logger().info("sockets reopened")
            return
