"""Import a section list, in the worker process."""

from functools import partial
from typing import Any

from aulario._library.errors import Error
from aulario._library.writing import Writer
from es.errors import EsError
from nodes.rooms.principals import OPERATOR
from ops.errors import OperationError
from ops.services.client_calls.sections import ImportCall, check_term, import_fields
from ops.services.imports import section_import
from ops.services.imports.log_access import LocalImportLog
from ops.services.plans import Actor


def import_sections(writer: Writer, call: ImportCall) -> dict[str, Any]:
    sender = writer.load_settings()
    key, config = sender.caller.key or OPERATOR, sender.config
    log = LocalImportLog(writer.log)
    actor = Actor.with_key(key)
    sections = call.to_sections()
    history = writer.log.current()
    check_term(config, call.term, history)
    faculty_ids = section_import.check_sections(history, config, actor, sections)
    run_import = partial(section_import.import_sections, log, config, lambda: actor, sections)
    if call.plan:
        return import_fields(run_import(None))
    sender.security_for_servers(key)  # report a missing key before anything is sent
    sent_counts: list[int] = []
    try:
        with sender.for_list(faculty_ids) as list_sender:
            return import_fields(run_import(list_sender, sent_counts.append))
    except (OperationError, EsError, OSError) as error:
        if sent_counts:
            raise Error(str(error)) from None  # any subclass would promise that nothing was changed
        raise
