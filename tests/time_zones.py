"""The time zone of the tests' clusters, without which no term could get dates."""

from collections.abc import Mapping
from typing import Final

ZONE_VARIABLE: Final = "AULARIO_TIME_ZONE"
NO_ZONE: Final = {ZONE_VARIABLE: ""}
"""The settings of a cluster or command without a chosen zone."""


def with_test_zone(variables: Mapping[str, str]) -> dict[str, str]:
    """Return environment variables that choose UTC, unless they choose another zone or include `NO_ZONE`."""
    result = {ZONE_VARIABLE: "UTC", **variables}
    if not result[ZONE_VARIABLE]:
        del result[ZONE_VARIABLE]
    return result
