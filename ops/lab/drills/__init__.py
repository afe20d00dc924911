"""Failure drills: inject faults into a throwaway cluster under load."""
