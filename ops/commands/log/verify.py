"""`aulario log verify` and `aulario log checkpoint`: verify a log, and print a checkpoint for later verification."""

import os
from functools import partial
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.keys.public_keys import PublicKeys, load_public_key
from ops.commands.log.options import log_options
from ops.commands.log.queries import open_log_source
from ops.commands.terminal.abbreviations import short_hash
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import FILE_THERE
from ops.commands.terminal.output import output_option, print_json, print_rows
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import INTEGRITY, REFUSED, ErrorKind, OperationError
from ops.log.backup_directory import find_backup_of_log
from ops.log.checkpoint_evidence import collect_checkpoint_evidence
from ops.log.checkpoint_text import checkpoint_to_json
from ops.log.reader import load_parent_config, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.log.verify import VerificationResult, verify_log
from ops.text.formatting import format_count
from ops.text.output_formats import JSON, TABLE


class _PublicKeyFile(click.Path):
    def __init__(self) -> None:
        super().__init__(exists=True, dir_okay=False, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            return load_public_key(Path(os.fsdecode(super().convert(value, param, ctx))))
        except KeysError as error:
            self.fail(str(error), param, ctx)


PUBLIC_KEY_FILE = _PublicKeyFile()
"""The parameter type for a public key file. The command receives the loaded `PublicKeys`."""


@click.command()
@log_options
@click.option("--against", type=FILE_THERE, multiple=True, help="A checkpoint saved with aulario log checkpoint.")
@click.option("--key", "keys", type=PUBLIC_KEY_FILE, multiple=True, help="An additional public key file to trust.")
@output_option(TABLE, JSON)
def verify(cluster: ClusterOptions, against: tuple[Path, ...], keys: tuple[PublicKeys, ...], output: str) -> None:
    """Verify a whole log (storage pages, hash chain, encoding and order) and compare it with signed checkpoints.

    Checkpoints are read from the log's directory and, if they are on this host, from the directories of the other
    servers and the witness. A checkpoint saved elsewhere (--against) detects tampering even by an attacker who controls
    all of these. Changes after the last checkpoint cannot be detected; the output says how many events that leaves.

    Exit status 4 if the log is damaged, missing or different from what was signed, or a saved checkpoint is forged.

    Exit status 1 if the result is inconclusive: no known key has signed the log (unless the cluster runs without keys);
    later events are signed only with an unknown key; a saved checkpoint is for another cluster, has an unknown key or
    is beyond the end of the log; the configuration next to the log is for another cluster; or a checkpoint file is
    damaged, whether by a power failure or by tampering.

    \b
    Examples:
      aulario log verify --dir cluster
      aulario log verify cluster/server-a --against saved.json --key server-a.toml
    """
    data_dir, config = _select_log_and_config(cluster)
    collected_evidence = collect_checkpoint_evidence(data_dir, config, against, keys)
    verification = verify_log(data_dir, config, collected_evidence)
    outcome, exit_code = _summary_and_exit_code(data_dir, verification)
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(_json_fields(verification))
        else:
            _print_verification(verification)
    if exit_code != OK:
        raise OperationError(outcome, ErrorKind(exit_code))


@click.command()
@log_options
@output_option(JSON, TABLE)
def checkpoint(cluster: ClusterOptions, output: str) -> None:
    """Print a server's newest signed checkpoint. Store it out of reach of anyone who could alter the logs.

    \b
    Example:
      aulario log checkpoint cluster/server-a > saved.json
    """
    data_dir, config = _select_log_and_config(cluster)
    node = call_in_child_process(data_dir, partial(_read_node_name, data_dir))
    collected_evidence = collect_checkpoint_evidence(data_dir, config)
    is_backup = find_backup_of_log(data_dir) is not None  # a backup has the servers' checkpoints, and none of its own
    signed_checkpoints = [
        candidate
        for candidate in collected_evidence.verified_checkpoints() or collected_evidence.locations
        if is_backup or candidate.checkpoint.node == node
    ]
    if not signed_checkpoints:
        signer = "a server" if is_backup else f"server {node}"
        raise OperationError(f"the log in {data_dir} has no checkpoint signed by {signer}", REFUSED)
    newest = max(signed_checkpoints, key=lambda candidate: candidate.checkpoint.seq)
    json_object = checkpoint_to_json(newest, collected_evidence.find_signing_key(newest))
    if output == TABLE:
        json_object |= {
            name: short_hash(json_object[name]) for name in ("hash", "signature", "key") if json_object[name]
        }
    print_rows([json_object], tuple(json_object), output)


def _select_log_and_config(cluster: ClusterOptions) -> tuple[Path, ClusterConfig | None]:
    """Return the directory of the named or longest log, and the configuration whose keys and checkpoints verify it."""
    if cluster.data_dir is not None:
        return cluster.data_dir, load_parent_config(cluster.data_dir)
    with open_log_source(cluster) as source:
        echo(f"from the log in {source.data_dir}; for another server's log, name its directory", err=True)
    return source.data_dir, cluster.load_configuration()


def _read_node_name(data_dir: Path) -> str:
    with open_log_readonly(data_dir) as log:
        return log.identity.node


def _summary_and_exit_code(data_dir: Path, verification: VerificationResult) -> tuple[str, int]:
    """Return a one-line summary of the verification and the exit status."""
    if verification.contradictions:
        return f"the log in {data_dir} is not what was signed", INTEGRITY
    if verification.snapshot_errors:
        return verification.snapshot_errors[0], INTEGRITY
    if verification.forgeries:
        return verification.forgeries[0], INTEGRITY
    if verification.missing_proofs:
        return verification.missing_proofs[0], REFUSED
    if verification.file_errors:
        return f"a checkpoint file for the log in {data_dir} is damaged: {verification.file_errors[0]}", REFUSED
    return f"the log in {data_dir} is intact", OK


def _json_fields(verification: VerificationResult) -> dict[str, Any]:
    report = verification.report
    return {
        "batches": report.batches,
        "events": report.events,
        "batch_bytes": report.batch_bytes,
        "head_seq": report.head.seq,
        "commit_seq": report.commit_seq,
        "epoch": report.head.epoch,
        "hash": report.head.hash.hex(),
        "signed_seq": verification.signed_seq,
        "unsigned_events": report.head.seq - verification.signed_seq,
        "checkpoints": verification.checkpoint_count,
        "signed_by": verification.signers,
        "places": verification.locations,
        "findings": verification.contradictions,
        "snapshots": verification.snapshot_errors,
        "altered": verification.altered_range,
        "damaged": verification.file_errors,
        "forged": verification.forgeries,
        "unproven": verification.missing_proofs,
        "notes": verification.notes,
    }


def _print_verification(verification: VerificationResult) -> None:
    report = verification.report
    problems = (
        *verification.snapshot_errors,
        *verification.forgeries,
        *verification.missing_proofs,
        *verification.file_errors,
    )
    if verification.contradictions:
        verdict = "NOT AS SIGNED"
    elif problems:
        verdict = "NOT SHOWN"
    else:
        verdict = "ok"
    click.echo(
        f"{verdict}: {report.events} events in {report.batches} batches up to seq {report.head.seq}, "
        f"epoch {report.head.epoch}, hash {short_hash(report.head.hash.hex())}"
    )
    if verification.checkpoint_count:
        later_events = format_count(report.head.seq - verification.signed_seq, "event")
        checkpoints = format_count(verification.checkpoint_count, "checkpoint")
        locations = ", ".join(verification.locations)
        echo(f"signed up to seq {verification.signed_seq}, {later_events} after it; {checkpoints}: {locations}")
    for finding in verification.contradictions:
        echo(f"finding: {finding}")
    for problem in problems:
        echo(f"not shown: {problem}")
    for note in verification.notes:
        echo(f"note: {note}")
