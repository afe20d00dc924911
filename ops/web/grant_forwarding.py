"""Send this machine's unlogged grants and revocations to the primary in the background."""

import asyncio
import logging
from typing import Final

from es.errors import EsError
from ops.cluster.grants.store import GrantStore

INTERVAL_S: Final = 0.5
RETRY_S: Final = 10.0


async def forward_grants_to_primary(grants: GrantStore) -> None:
    """Run until cancelled."""
    while True:
        await asyncio.sleep(INTERVAL_S)
        if not grants.log.is_active or grants.log.is_behind():
            continue
        try:
            await asyncio.to_thread(grants.forward_to_primary)
        except (OSError, EsError) as error:
            logging.getLogger(__name__).warning("could not copy grants to the log: %s", error)
            await asyncio.sleep(RETRY_S)
