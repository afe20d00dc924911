"""Check the name of a program as its faculty would, for a request that goes straight to the primary."""

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.commands.log.command_log import local_log
from ops.config.cluster_options import ClusterOptions
from ops.errors import OperationError
from projections.rooms.commands import INVALID, SIMILAR_NAME
from projections.rooms.domain.name_matching import SimilarNameIndex


def refuse_similar_name(
    cluster: ClusterOptions, config: ClusterConfig, faculty_id: int, request: ProgramRequest
) -> Res | None:
    """Return the faculty's refusal if a new name resembles a configured one. The primary knows only used names."""
    programs = next((faculty.programs for faculty in config.faculties if faculty.id == faculty_id), {})
    name = request.program
    configured_names = programs.values()
    if not request.checks or name in configured_names:
        return None
    similar_names = SimilarNameIndex(configured_names).similar_names(name)
    if not similar_names or _is_known_program(cluster, faculty_id, name):
        return None
    reason = f"the existing program {similar_names[0]} has a name similar to {name}"
    return Res(request.transaction_id or "", INVALID, SIMILAR_NAME, reason, known=similar_names[0])


def _is_known_program(cluster: ClusterOptions, faculty_id: int, name: str) -> bool:
    """Return whether a log on this machine shows that the program has asked for rooms before."""
    try:
        return local_log(cluster).stored().find_program_id(faculty_id, name) is not None
    except OperationError, EsError, OSError:  # without a readable log, a needless question is harmless
        return False
