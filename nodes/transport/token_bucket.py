"""Token bucket rate limiter. It reads no clock; the caller passes the time."""

_MICRO = 1_000_000


class TokenBucket:
    """A bucket of `burst` tokens that starts full and refills at `per_s` tokens per second.

    The level is stored in millionths of a token.
    """

    __slots__ = ("_capacity_microtokens", "_level_microtokens", "_refilled_us", "_tokens_per_s")

    def __init__(self, per_s: int, burst: int, now_us: int) -> None:
        self._tokens_per_s = per_s
        self._capacity_microtokens = self._level_microtokens = burst * _MICRO
        self._refilled_us = now_us

    def available(self, now_us: int) -> int:
        """Return the number of whole tokens at `now_us` (µs since boot). A clock that goes backward adds none."""
        if now_us > self._refilled_us:
            self._level_microtokens = min(
                self._capacity_microtokens, self._level_microtokens + (now_us - self._refilled_us) * self._tokens_per_s
            )
            self._refilled_us = now_us
        return self._level_microtokens // _MICRO

    def take(self, tokens: int) -> None:
        """Remove tokens. The level may become negative, and then refills from there."""
        self._level_microtokens -= tokens * _MICRO
