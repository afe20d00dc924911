"""Book the exams or a make-up day of a term's classes from a grid."""
