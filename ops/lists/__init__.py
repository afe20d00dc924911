"""Import rooms, requests and course sections from spreadsheets and CSV files."""
