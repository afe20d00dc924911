"""Send calls in order on one link to each server, and retry each until it has a result."""

from collections.abc import Callable, Iterable

from nodes.rooms import principals
from nodes.rooms.clients.auth_monitor import REFUSED_US, not_reached_result
from nodes.rooms.clients.call import ROUND_US, PendingCall, ServerAnswer
from nodes.rooms.clients.program_client import NOT_LET_IN, THERE_WITHIN_US
from nodes.rooms.clients.server_link import ServerLink
from nodes.rooms.outage_reasons import NO_ACTIVE_SERVER, is_copy_shortage
from nodes.rooms.wire.messages import NOT_ACTIVE, NOT_RETRIED, Res, ServerRequest
from projections.rooms.commands import BUSY, UNAVAILABLE, Proposal


class Channel:
    """Calls with distinct transaction ids, because a reply names only its transaction.

    `on_role(server, is_primary, now_us)` reports what a reply shows about its sender.
    """

    def __init__(self, links: Iterable[ServerLink], on_role: Callable[[str, bool, int], None]) -> None:
        self._links = {link.server: link for link in links}
        self._on_role = on_role
        for link in self._links.values():
            link.on_reply, link.on_lost = self._on_reply, self._on_link_lost
        self.calls: dict[str, PendingCall] = {}
        """The calls without a result by transaction id, oldest first."""

    def can_carry(self, request: ServerRequest) -> bool:
        """Return whether the reply to a request could not be confused with another on this channel."""
        is_free = request.transaction_id not in self.calls
        return is_free and all(link.can_carry(request) for link in self._links.values())

    def advance(self, primary: str | None, now_us: int, retry_us: int) -> None:
        """End the calls that have failed, and send those that are due."""
        for call in [call for call in self.calls.values() if self._has_failed(call, now_us)]:
            self._finish(call, self._failure_of(call))
        if not self.calls:
            return
        if primary is not None and self._links[primary].is_established:
            links = [self._links[primary]]
            calls = list(self.calls.values())
        else:
            # Only the oldest call is sent. Otherwise a server that is taking over could refuse it and accept the next.
            links = list(self._links.values())
            calls = [next(iter(self.calls.values()))]
        for link in links:
            link.connect(now_us)
            if link.is_established:
                link.send([call for call in calls if call.begin_attempt(link.server, now_us, retry_us)])

    def resend_all(self, server: str) -> None:
        """Send all calls to a server again, in order."""
        for call in self.calls.values():
            call.retry_due_us.pop(server, None)

    def close_links(self, *, only_stale: bool = False) -> None:
        """Close the links, or only those that track ids of finished calls. They are reopened on demand."""
        for link in self._links.values():
            if not only_stale or link.awaited or link.is_full:
                link.close()

    def close(self) -> None:
        """Close the links, and end all calls."""
        self.close_links()
        for call in list(self.calls.values()):
            self._finish(call, self._failure_of(call))

    def _on_reply(self, link: ServerLink, reply: ServerAnswer, now_us: int) -> None:
        call = self.calls.get(reply.transaction_id)
        if call is None:
            return
        if isinstance(reply, Res) and reply.status == UNAVAILABLE:
            call.record_refusal(link.server, reply, now_us)
            if reply.code == NOT_ACTIVE:
                self._on_role(link.server, False, now_us)
            return
        self._finish(call, reply)
        # A backup also refuses invalid requests, but without a receipt.
        if isinstance(reply, Proposal) or reply.receipt is not None:
            self._on_role(link.server, True, now_us)

    def _on_link_lost(self, link: ServerLink) -> None:
        for transaction_id, call in self.calls.items():
            call.is_in_doubt |= transaction_id in link.awaited
        self.resend_all(link.server)

    def _finish(self, call: PendingCall, answer: ServerAnswer | None) -> None:
        del self.calls[call.request.transaction_id]
        call.on_done(answer)

    def _is_awaited(self, call: PendingCall) -> bool:
        return any(call.request.transaction_id in link.awaited for link in self._links.values())

    def _has_failed(self, call: PendingCall, now_us: int) -> bool:
        age_us = call.count_running_time(now_us)  # a pause of this process says nothing about the servers
        if now_us >= call.deadline_us or (call.refusals and self._is_finally_refused(call, age_us)):
            return True
        if call.waits_for_servers or age_us < REFUSED_US:
            return False
        return all(
            link.is_key_rejected or (age_us >= THERE_WITHIN_US and link.listening_us < call.started_us)
            for link in self._links.values()
        )

    def _is_finally_refused(self, call: PendingCall, age_us: int) -> bool:
        codes = {server: refusal.code for server, refusal in call.refusals.items()}
        if any(code in NOT_RETRIED for code in codes.values()):
            return age_us >= ROUND_US or not self._is_awaited(call)
        if call.is_in_doubt or self._is_awaited(call):
            return False
        return BUSY in codes.values() and not call.retries_busy

    def _failure_of(self, call: PendingCall) -> Res | None:
        """Return UNAVAILABLE with its most specific cause if a call was certainly not executed, otherwise None."""
        if call.is_in_doubt or self._is_awaited(call):
            return None
        transaction_id = call.request.transaction_id
        links = self._links.values()
        labels = {link: f"{principals.server(link.server)} at {link.endpoint}" for link in links}
        # A backup's NOT_ACTIVE explains the least, so it comes last.
        refusals = sorted(
            call.refusals.values(), key=lambda res: (res.code == NOT_ACTIVE, not is_copy_shortage(res.reason))
        )
        for refusal in refusals:
            if refusal.code in NOT_RETRIED:
                return refusal
        if rejecting_servers := [labels[link] for link in links if link.is_key_rejected]:
            outcome = "nothing was changed" if refusals else "the request was not sent"
            reason = f"{' and '.join(rejecting_servers)} rejected this client's key; {outcome}"
            return Res(transaction_id, UNAVAILABLE, NOT_LET_IN, reason)
        if refusals:
            return refusals[0]
        if call.waits_for_servers or any(link.is_established for link in links):
            return Res(transaction_id, UNAVAILABLE, NOT_ACTIVE, NO_ACTIVE_SERVER)
        return not_reached_result(transaction_id, list(labels.values()))
