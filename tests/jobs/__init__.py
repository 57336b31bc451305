"""The jobs of the tests: table.py lists them, plugin.py selects and resumes one, and `./dev` runs them."""
