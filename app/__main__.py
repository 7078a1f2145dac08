"""Makes `python -m app` run the `chronos` command."""

from app.cli.serve import main

if __name__ == "__main__":
    main()
