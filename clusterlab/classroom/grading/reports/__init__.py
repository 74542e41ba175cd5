"""The pages and tables that grading produces."""
