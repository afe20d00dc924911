"""The part of a grid's preview in which the user leaves classes out, or includes them again."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData

from ops.lists.files.diagnostics import InvalidImportFile
from ops.services.grids.entries import GridEntry
from ops.services.grids.grid_list import GridList
from ops.text.dates import requested_times_in_words
from ops.text.diagnostics import diagnostics_in_words
from ops.text.translations import Translations
from ops.web.actions.imports import ImportJob
from ops.web.rooms.pages.uploads.import_preview import FOLDED_MAX
from ops.web.views.localization import import_error_in_words
from projections.rooms.domain.requirements import parse_booking_number

_WORDS_CHARS_MAX: Final = 500


class ClassBox(NamedTuple):
    number: int
    name: str
    description: str


class ClassBoxes(NamedTuple):
    """The checkboxes of the first of `total` classes."""

    boxes: Sequence[ClassBox]
    total: int


class GridView(NamedTuple):
    warnings: Sequence[str]
    left_out: ClassBoxes
    included: ClassBoxes


def describe_grid(grid_list: GridList, translate: Translations) -> GridView:
    reasons = translate.table("exam_grid.reasons")

    def build_boxes(entries: Sequence[GridEntry]) -> ClassBoxes:
        boxes = []
        for entry in entries[:FOLDED_MAX]:
            term_class = entry.term_class
            hours = requested_times_in_words(entry.hours, None, translate) if entry.hours else ""
            parts = term_class.requirements.title, hours, reasons.get(entry.omission)
            boxes.append(ClassBox(term_class.number, term_class.name, " · ".join(filter(None, parts))))
        return ClassBoxes(boxes, len(entries))

    left_out = [entry for entry in grid_list.entries if grid_list.reason_to_leave_out(entry)]
    warnings = diagnostics_in_words(grid_list.warnings, translate)
    return GridView(warnings, build_boxes(left_out), build_boxes(grid_list.included))


async def apply_grid_choices(job: ImportJob, fields: FormData, translate: Translations) -> bool:
    """Apply the form's ticked classes and typed words, and return whether the user must see a new preview."""
    if job.grid_list is None:
        return False
    job.answer_error = None
    texts = [text for text in str(fields.get("palabras", ""))[:_WORDS_CHARS_MAX].split(",") if text.strip()]
    left_out = _ticked_numbers(fields, "omitir")
    included = _ticked_numbers(fields, "incluir")
    if not (texts or left_out or included):
        return "clases" in fields
    errors: list[InvalidImportFile] = []

    def apply(grid_list: GridList) -> None:
        # Enter in the field, or any other button, leaves the classes out.
        chosen = included if fields.get("clases") == "incluir" else left_out
        for text in texts:
            try:
                chosen.update(grid_list.find_classes([text.strip()]))
            except InvalidImportFile as error:  # one mistyped word must not cost the other choices
                errors.append(error)
        job.grid_list = grid_list.with_choices(left_out, included)
        job.file_as_read = job.grid_list.to_import()
        job.apply_file_choices()

    # A second form must not send the old preview while its requests are being replaced.
    job.version += 1
    try:
        await run_in_threadpool(apply, job.grid_list)
    except InvalidImportFile as error:
        errors.append(error)
    job.answer_error = "; ".join(import_error_in_words(error, translate) for error in errors) or None
    return True


def _ticked_numbers(fields: FormData, name: str) -> set[int]:
    return {parse_booking_number(str(value)) for value in fields.getlist(name)}
