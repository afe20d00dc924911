"""Value types and pure rules shared by the write model, the read models and the audit."""
