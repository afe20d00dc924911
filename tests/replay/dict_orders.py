"""The dicts of the state and of the read model, by whether a snapshot keeps their order."""

from collections.abc import Mapping

ORDERED = {
    "Directory.faculties",
    "Directory.grants",
    "Directory.latest_imports",
    "Directory.pending_erasures",
    "Directory.people",
    "Directory.program_aliases",
    "Directory.revoked",
    "Directory.superseded_imports",
    "GroupRegistry._epochs_by_run",
    "InternedValues._index_by_value",
    "LastChanges._by_booking",
    "OwnedRequests._keys_by_owner",
    "OwnedRequests._requests",
    "ParameterTable._indexes_by_term",
    "RequestColumns._catalogs",
    "RequestColumns._last_sent_names",
    "RequestColumns._term_names",
    "RequestColumns._text_ids",
    "RequestColumns._undone_dismissals",
    "RequestColumns.corrected",
    "RequestColumns.dated_releases",
    "RequestColumns.dismissed",
    "RequestColumns.faculties",
    "RequestColumns.programs",
    "RequestColumns.reinstatements",
    "RequestColumns.terms",
    "RequestColumns.versions",
    "RuleRecords.owners",
    "RuleRecords.rejections",
    "RuleRecords.rows_by_owner",
    "RuleRecords.rules",
    "Term.takers",
    "TermRoomHistory.former",
    "TermRoomHistory.given",
    "TermRoomHistory.moved",
    "WriteModel.closed_terms",
    "WriteModel.terms",
}
"""All copies must have these in the same order."""

UNORDERED = {
    "AllocationIndex.by_program",
    "AllocationIndex.by_schedule",
    "Directory.grant_counts",
    "GroupRegistry.groups",
    "GroupRegistry.users",
    "Holds._holds_by_request_id",
    "LastChanges.closure_seqs",
    "NameIndex._indexes",
    "ParameterTable._compressed_by_closed_term",
    "ParameterTable._open_term_index_by_value",
    "QuotaUsage._faculties",
    "QuotaUsage.pairs",
    "RequestColumns._active_row_by_transaction",
    "RequestColumns._revisions_by_row",
    "RequestColumns._rows_by_account",
    "RequestColumns._rows_by_correction",
    "SessionTable._keys_by_scope",
    "SessionTable._results_by_key",
    "SimilarNameIndex._names_by_key",
    "Term.cancelled_without_room",
    "Term.closures",
    "Term.long_ids",
    "Term.past",
    "Term.reinstatable",
    "Term.released_splits",
    "Term.requested",
    "Term.split",
    "Timetable._allocation_counts",
    "Timetable._dated_rooms",
    "Timetable._rooms_by_week",
    "Timetable._rooms_in_any_week",
    "UsageCounters.by_term",
    "WriteModel._event_handlers",
    "WriteModel._terms_by_number",
    "WriteModel.asked_as",
    "WriteModel.catalogs",
    "WriteModel.faculties",
    "WriteModel.program_ids",
    "WriteModel.program_names",
    "WriteModel.programs",
    "WriteModel.replaced_catalogs",
    "WriteModel.terms_with_rules",
}
"""The source rules treat these, and the dicts inside them, as sets."""


def name_of_attribute(instance, attribute):
    """Return the name under which an attribute is listed here, or else would be."""
    names = [f"{base.__name__}.{attribute}" for base in type(instance).__mro__]
    return next((name for name in names if name in ORDERED or name in UNORDERED), names[0])


def key_orders(instance):
    """Return the keys of each ORDERED dict in an object, by the dict's name and then by its path."""
    orders = {}
    _add_key_orders(instance, "", orders, set())
    return orders


def _add_key_orders(instance, path, orders, seen_ids):
    if id(instance) in seen_ids:  # a term is in several dicts
        return
    seen_ids.add(id(instance))
    for attribute in (*getattr(instance, "__slots__", ()), *getattr(instance, "__dict__", ())):
        value = getattr(instance, attribute)
        if _is_mutable_object(value):
            _add_key_orders(value, f"{path}.{attribute}", orders, seen_ids)
        elif isinstance(value, Mapping) and (name := name_of_attribute(instance, attribute)) in ORDERED:
            _add_dict(value, name, f"{path}.{attribute}", orders, seen_ids)


def _add_dict(mapping, name, path, orders, seen_ids):
    orders.setdefault(name, {})[path] = list(mapping)
    for key, value in mapping.items():
        if isinstance(value, dict):
            _add_dict(value, name, f"{path}[{key!r}]", orders, seen_ids)
        elif _is_mutable_object(value):
            _add_key_orders(value, f"{path}[{key!r}]", orders, seen_ids)


def _is_mutable_object(value):
    return type(value).__module__.startswith(("projections.", "es.")) and not isinstance(value, tuple)
