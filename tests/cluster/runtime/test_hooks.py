"""Events call their followers."""

from cluster.runtime.hooks import Event


def test_followers_are_called_in_their_order_until_they_leave() -> None:
    event, calls = Event[[int]](), list[int]()
    event.follow(calls.append)
    event.follow(lambda number: calls.append(-number))
    event(1)
    event.unfollow(calls.append)
    event(2)
    event.clear()
    event(3)
    assert calls == [1, -1, -2]


def test_an_event_is_false_without_followers() -> None:
    event = Event[[]]()
    assert not event
    event.follow(print)
    assert event
