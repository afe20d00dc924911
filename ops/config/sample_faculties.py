"""The sample faculties of a new cluster: ten with five programs each, named in `data/programs.csv`."""

import csv
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from nodes.config.cluster import FacultyName


@cache
def sample_faculty_names() -> Mapping[int, FacultyName]:
    """Return the names of the faculties and their programs, by id."""
    text = (Path(__file__).parents[1] / "data/programs.csv").read_text(encoding="utf-8")
    faculties: dict[int, str] = {}
    programs: dict[int, dict[int, str]] = {}
    for row in csv.DictReader(text.splitlines()):
        faculty_id = int(row["faculty_id"])
        faculties[faculty_id] = row["faculty"]
        programs.setdefault(faculty_id, {})[int(row["program_id"])] = row["program"]
    return {faculty_id: FacultyName(name, programs[faculty_id]) for faculty_id, name in faculties.items()}


def is_sample_faculty(faculty_id: int, name: str) -> bool:
    """Return whether a faculty still has a name that a new cluster gives it."""
    return name == f"Facultad {faculty_id}" or any(name == sample.name for sample in sample_faculty_names().values())
