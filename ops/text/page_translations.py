"""The translations of pages, mail and the chat, which word their sentences without a year's name."""

from collections.abc import Mapping
from contextlib import suppress
from functools import cache

from ops.message_catalog import load_catalog
from ops.text.term_labels import replace_year_names
from ops.text.translations import Translations
from projections.rooms.domain.years import first_day_in_name


class _PageTranslations(Translations):
    """Prefers a text's variant under `[year_variants]` if the field `term` names a year, or else rewords it.

    Commands share many texts with pages, but keep the name, because `--term` needs it.
    """

    def _message_template(self, key: str, fields: Mapping[str, object]) -> str:
        term = fields.get("term")
        if isinstance(term, str) and first_day_in_name(term) is not None:
            with suppress(KeyError):
                return super()._message_template(f"year_variants.{key}", fields)
            if not key.startswith("log."):  # auditors need the name for `log export --term`
                return replace_year_names(super()._message_template(key, fields).replace("{term}", term), self)
        return super()._message_template(key, fields)


@cache
def get_page_translations(language: str, *, is_operator: bool = False) -> Translations:
    """Return the message catalog for one of LANGUAGES."""
    return _PageTranslations(language, load_catalog(language), shows_internals=is_operator)
