"""Signed checkpoints: each server signs the position and hash of its committed log, and other nodes store copies."""
