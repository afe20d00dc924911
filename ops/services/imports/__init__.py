"""Preview, send and undo the import of a list of requests.

This is the "send" stage of an import: it takes a `ListPreview`, and returns each row's result. Start reading at
`list_import`.
"""
