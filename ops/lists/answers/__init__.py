"""Apply and keep a user's answers about a list: the roles of its columns and the meanings of its values.

In the stage "find the table", `kept_answers.read_with_answers` adds the given `Answers` and those of earlier imports to
the `ListOptions`. `column_meanings.with_meanings` then applies the meanings to the `DetectedTable`.
"""
