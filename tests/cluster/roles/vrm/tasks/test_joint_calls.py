"""What is wanted of a party at the same instant goes there with one call."""

import asyncio
from collections.abc import Sequence

from cluster.roles.vrm.tasks.joint_calls import JointCalls
from fusion.errors import Refused


class _Party:
    """Answers with what it was asked, and notes each call."""

    def __init__(self) -> None:
        self.calls: list[tuple[str, list[int]]] = []
        self.asked = asyncio.Event()

    async def ask(self, party: str, items: Sequence[int]) -> list[int]:
        self.calls.append((party, list(items)))
        self.asked.set()
        await asyncio.sleep(0)
        if party == "deaf":
            raise Refused("it does not hear")
        return list(items)


def _asked(*asked: tuple[str, list[int]], at_most: int = 10) -> tuple[_Party, list[object]]:
    async def ask() -> tuple[_Party, list[object]]:
        party = _Party()
        async with asyncio.TaskGroup() as work:
            joint = JointCalls(party.ask, at_most=at_most, spawn=work.create_task)
            wanted = [joint.ask(name, items) for name, items in asked]
            answers: list[object] = await asyncio.gather(*wanted, return_exceptions=True)
        return party, answers

    return asyncio.run(ask())


def test_all_that_is_wanted_of_a_party_at_once_is_one_call() -> None:
    party, answers = _asked(("a", [1, 2]), ("b", [3]), ("a", [4]))

    assert party.calls == [("a", [1, 2, 4]), ("b", [3])]
    assert answers == [[1, 2, 4], [3], [1, 2, 4]]


def test_what_would_be_too_much_for_one_call_is_another() -> None:
    party, answers = _asked(("a", [1, 2]), ("a", [3, 4]), ("a", [5]), at_most=3)

    assert party.calls == [("a", [1, 2]), ("a", [3, 4, 5])]
    assert answers == [[1, 2], [3, 4, 5], [3, 4, 5]]


def test_a_refusal_is_heard_by_all_who_asked() -> None:
    party, answers = _asked(("deaf", [1]), ("deaf", [2]))

    assert party.calls == [("deaf", [1, 2])]
    assert [type(answer) for answer in answers] == [Refused, Refused]


def test_who_gives_up_waiting_takes_the_answer_from_nobody() -> None:
    async def ask() -> list[int]:
        party = _Party()
        async with asyncio.TaskGroup() as work:
            joint = JointCalls(party.ask, at_most=10, spawn=work.create_task)
            impatient = work.create_task(joint.ask("a", [1]))
            patient = work.create_task(joint.ask("a", [2]))
            await party.asked.wait()
            impatient.cancel()
        return await patient

    assert asyncio.run(ask()) == [1, 2]
