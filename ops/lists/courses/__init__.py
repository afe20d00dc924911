"""Turn the rows of a course list into sections.

The stage "read sections" takes a `DetectedTable`, and gives `ImportedSection`s and `SkippedRow`s. It starts at
`section_reader.SectionReader.read`.
"""
