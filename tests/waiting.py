"""How long tests wait for a condition before they fail."""

from typing import Final

WITHIN_S: Final = 90.0
"""Only a hang takes this long, even on a busy machine. Use it for eventual conditions, never to test speed.

It is shorter than a test's timeout, so that the failure names the condition.
"""
