"""Events and questions, through which parts reach others that they do not know."""

from __future__ import annotations

from collections.abc import Callable


class Event[**P]:
    """Something that happens; all followers are called, in the order in which they came.

    An event without followers is false, so that its owner can skip the work for costly arguments.
    """

    def __init__(self) -> None:
        self._followers: list[Callable[P, object]] = []

    def follow(self, follower: Callable[P, object]) -> None:
        self._followers.append(follower)

    def unfollow(self, follower: Callable[P, object]) -> None:
        """Remove ``follower``. Raises ``ValueError`` if it does not follow."""
        self._followers.remove(follower)

    def clear(self) -> None:
        """Remove all followers."""
        self._followers.clear()

    def __len__(self) -> int:
        return len(self._followers)

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> None:
        for follower in self._followers:
            follower(*args, **kwargs)


class Question[**P, T]:
    """Something that one capability knows or does for others; without it, ``usual`` answers."""

    def __init__(self, usual: Callable[P, T]) -> None:
        self._answer = usual

    def answer_with(self, answer: Callable[P, T]) -> None:
        self._answer = answer

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> T:
        return self._answer(*args, **kwargs)
