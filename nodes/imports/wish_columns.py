"""Column vocabularies for files of requests and for files of sections, whose rows have meeting times."""

from __future__ import annotations

from typing import Final

from nodes.imports.columns import (
    DAYS,
    FACULTY,
    FACULTY_WORDS,
    FROM,
    HOURS,
    LABELS_WORDS,
    PASSED,
    SEATS,
    SEATS_WORDS,
    UNTIL,
    held_by,
    vocabulary,
)
from nodes.imports.weekdays import NAMES

PROGRAM, CODE, CLASSROOMS, LABS, NEEDS, PREFERENCES = "program", "code", "classrooms", "labs", "needs", "wishes"
GROUP, SHIFT = "group", "shift"
WEEKS, DATES = "weeks", "dates"
DEPARTMENT: Final = "department"
"""The department becomes part of the course name if the course is only a number: `MATH` and `101`."""

WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")

_SEATS: Final = (
    f"{SEATS_WORDS} students estudiantes alumnos inscritos matriculados demanda demand alunos studierende etudiants "
    "effectif inscrits studenti iscritti estudiants"
)
_LABS: Final = "labs lab laboratories laboratorios laboratorio labore laboratoires laboratori laboratoris"
_NEEDS: Final = (
    "needs need requires requiere requisitos necesita necesidades requer braucht bedarf besoins esigenze necessitats "
    f"{LABELS_WORDS}"
)
_PREFERENCES: Final = (
    "wishes wish prefers preference preferences prefiere preferencia preferencias deseos wunsch wunsche souhaits "
    "preferenze"
)
_CODE: Final = "code codigo cod clave kurzel codice codi"
_PROGRAM: Final = (
    "program programme programa carrera course curso asignatura materia studiengang name nombre nome cours filiere "
    "matiere formation corso laurea studi insegnamento assignatura grau nom"
)

WISHES: Final = vocabulary(
    PROGRAM,
    (PROGRAM, FACULTY, CLASSROOMS, LABS, SEATS),
    (PASSED, "id section seccion secao grupo group turma date fecha notes observaciones"),
    (FACULTY, FACULTY_WORDS),
    (SEATS, _SEATS),
    (LABS, _LABS),
    (CLASSROOMS, "classrooms rooms aulas salones salas raume aula salon salles aule aules"),
    (NEEDS, _NEEDS),
    (PREFERENCES, _PREFERENCES),
    (CODE, _CODE),
    (PROGRAM, _PROGRAM),
    (PASSED, "number numero no cantidad quantidade"),
)
SECTIONS: Final = vocabulary(
    PROGRAM,
    (PROGRAM, GROUP, SEATS, DAYS, FROM, UNTIL, HOURS),
    (PASSED, "id notes observaciones"),
    (DATES, "dates date fechas fecha datas data datum"),
    *zip(WEEKDAYS, NAMES, strict=True),
    (FACULTY, FACULTY_WORDS),
    (FROM, "start starts begin begins inicio comienzo desde from beginn von entry entrada debut inizio inici"),
    (UNTIL, "end ends until hasta fin fim final ende bis departure salida saida termino fine"),
    (DAYS, "days day dias dia weekday tag tage wochentag jour jours giorno giorni dies"),
    (HOURS, "hours hour horario horarios hora horas time times schedule when cuando zeit zeiten uhrzeit heure heures "
     "horaire horaires orario orari ora ore horari hores"),
    (PASSED, "room classroom aula salon sala raum salle"),
    (SEATS, f"{_SEATS} enrolled enrollment enrolment enroll enrl"),
    (GROUP, "group section sections sec sect grupo seccion secao turma paralelo comision gruppe groupe gruppo grup"),
    (SHIFT, "turno"),
    (LABS, _LABS),
    (CLASSROOMS, "classrooms rooms aulas salones salas raume salles aule aules"),
    (NEEDS, _NEEDS),
    (PREFERENCES, _PREFERENCES),
    (PROGRAM, f"{_CODE} {_PROGRAM} subject subj number nbr catalog crse unidade curricular disciplina sigla "
     "veranstaltung lehrveranstaltung modul"),
    (DEPARTMENT, "department dept departamento departement dipartimento"),
    (WEEKS, "weeks week semanas semana wochen woche semaines semaine settimane settimana setmanes setmana"),
    (PASSED, "numero no cantidad quantidade class clase meeting 1 2 3 4 5 6"),
    several=(PROGRAM, HOURS, DAYS, FROM, UNTIL, DATES),
)  # fmt: skip
"""The vocabulary of section files. A `room` column is ignored: it holds an earlier term's room, not a count."""


def names_codes(title: str) -> bool:
    """Return whether a title denotes course codes, which are prepended to the course names."""
    return held_by(title, WISHES) == CODE
