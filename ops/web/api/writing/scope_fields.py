"""The fields that limit a correction or a release to dates."""

from datetime import date
from typing import Annotated

from msgspec import Meta

FirstDay = Annotated[date | None, Meta(description="The first date. In a running term, the default is today.")]
LastDay = Annotated[date | None, Meta(description="The last date.")]
OneDay = Annotated[date | None, Meta(description="The only date, instead of `from` and `until`.")]
WholeTerm = Annotated[bool, Meta(description="Apply to past meetings too.")]
