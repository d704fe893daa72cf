"""Converts file system errors to DriverError."""

from warren.model.errors import DriverError


class as_driver_error:  # noqa: N801 - used like a function
    """A context manager that re-raises OSError as a DriverError with the failed action."""

    def __init__(self, what: str) -> None:
        self._what = what

    def __enter__(self) -> None:
        return

    def __exit__(self, kind: object, error: BaseException | None, _: object) -> None:
        if isinstance(error, OSError):
            # An error with a file name and no number, as from rmtree, prints as "[Errno None]".
            cause = error.strerror or " ".join(map(str, error.args))
            raise DriverError(f"cannot {self._what}: {cause}") from error
