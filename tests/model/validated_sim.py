"""`python -m tests.model.validated_sim`: `aulario sim`, with every random schedule also checked against the model.

To replay a TraceRejected, pass the printed options to this command, because `aulario sim` does not have the model.
"""

import sys

from es.testing import random_schedule
from es.testing.fault_coverage import CoverageCluster
from ops.cli import main
from tests.model.trace_validation import TraceValidator


class ValidatedCluster(TraceValidator, CoverageCluster):
    pass


if __name__ == "__main__":
    random_schedule.CoverageCluster = ValidatedCluster  # the worker processes are forked, and inherit it
    main(["sim", *sys.argv[1:]])
