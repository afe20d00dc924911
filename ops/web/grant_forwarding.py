"""Send this machine's unlogged grants, revocations and sign-outs to the primary in the background."""

import asyncio
import logging
from typing import Final

from es.errors import EsError
from ops.web.authentication import UserSessions

INTERVAL_S: Final = 0.5
RETRY_S: Final = 10.0


async def forward_grants_to_primary(sessions: UserSessions) -> None:
    """Run until cancelled."""
    log = sessions.grants.log
    while True:
        await asyncio.sleep(INTERVAL_S)
        if not log.is_active or log.is_behind():
            continue
        try:
            await asyncio.to_thread(sessions.forward_to_primary)
        except (OSError, EsError) as error:
            logging.getLogger(__name__).warning("could not copy grants to the log: %s", error)
            await asyncio.sleep(RETRY_S)
