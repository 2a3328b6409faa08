"""Model of two sites that replicate a group of VMs. They decide by the product's functions.

A group is one VM, whose disk is a text: a letter for each entry that a client appended, ``a`` at
the first site, ``b`` at the other one. A crash of a whole site ends its VM; the VRM alone may also
restart. How long either takes makes no difference, since any party may do nothing for a while.

Copies of one site arrive in the order of their instants. A transfer counts when it is complete, so
that a copy is one step. Clients follow a site as soon as it serves by force.

An operator who uses force accepts that both sites serve for a while, if the other one serves, or
has a message under way that lets it do so.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from fusion.policy import sites as rules
from fusion.policy.sites import GroupSeat, SiteRole
from tests.protocol_models.engine import Model, Rule, Step, put

PURE = "fusion/policy/sites.py:"
NAMES = "paris", "lyon"

#: Answer of a site that does not have the group.
NO_SEAT = GroupSeat(0, SiteRole.FOLLOWING)


class Config(NamedTuple):
    """Most events of each kind: entries of clients, crashes of whole sites, restarts of a VRM,
    orders to fail over, those by force, doubts, after which a site gives an order up, and ends of
    the group at one site alone.
    """

    entries: int = 1
    crashes: int = 0
    restarts: int = 0
    orders: int = 1
    forced: int = 0
    doubts: int = 0
    ends: int = 0


class Site(NamedTuple):
    """Site with its seat, the disk, and the number at which its VM runs; 0: it does not run.

    ``stored`` is an earlier seat, to which a site returns that did not store the last one. A site
    that has ``ended`` the group sends no copies, and asks the other one to remove it.
    """

    seat: GroupSeat
    disk: str = ""
    running: int = 0
    stored: GroupSeat | None = None
    ended: bool = False


class Message(NamedTuple):
    """Seat of one site, under way to the other: an ``answer`` if that asked since its start."""

    to: int
    seat: GroupSeat
    answer: bool


class Copy(NamedTuple):
    """Disk as it was at one instant, under way to a site."""

    to: int
    number: int
    disk: str


class State(NamedTuple):
    """State of both sites, of messages, and of a client with the disk that it ``saw``.

    ``excused`` is set while both sites may serve after the use of force. Nothing happens once
    the group is ``removed`` at both sites.
    """

    sites: tuple[Site, Site]
    left: Config
    messages: frozenset[Message] = frozenset()
    copies: frozenset[Copy] = frozenset()
    followed: int = 1
    saw: str = ""
    excused: bool = False
    removed: bool = False


class Sites(Model):
    """Two sites, a client and operators."""

    RULES: ClassVar = {
        "ask-first": Rule(
            "a site serves when the other one has released the group, or by force", PURE + "learn"
        ),
        "stop-first": Rule("the group is released once its VMs have stopped", PURE + "release"),
        "last-changes": Rule(
            "and once the other site has stored all of their changes", PURE + "release"
        ),
        "sure-first": Rule(
            "a site that has started again asks the other one before it starts VMs",
            PURE + "may_start",
            "forced",
        ),
        "store-first": Rule(
            "both sites store what they decide before they act on it",
            PURE + "GroupSeat",
            "forced",
        ),
        "new-answer": Rule(
            "only answers to questions since then count", PURE + "confirm", "forced"
        ),
        "new-number": Rule(
            "a number that was given up is not used again", PURE + "give_up", "doubts"
        ),
        "own-numbers": Rule("each number belongs to one site", PURE + "next_number", "both-forced"),
        "go-back": Rule(
            "the group goes back if the site that asked for it gave up", PURE + "learn", "doubts"
        ),
        "no-old-copies": Rule(
            "a site accepts no copy of an older number", PURE + "accepts_copy", "forced-copies"
        ),
        "keep-changes": Rule(
            "changes that only one site has remain until an operator discards them",
            PURE + "accepts_copy",
            "forced",
        ),
        "keep-seat": Rule(
            "a site that ends a group alone states its seat until the other one has removed it",
            PURE + "end",
            "ended",
        ),
        "follow-number": Rule(
            "clients drop answers of lower numbers", PURE + "accepts_answer", "forced"
        ),
    }

    CONFIGS: ClassVar = {
        "planned": Config(),
        "there-and-back": Config(orders=2, crashes=1),
        "doubts": Config(orders=2, doubts=1),
        "forced": Config(orders=0, forced=1, crashes=1),
        "forced-copies": Config(entries=2, orders=1, forced=1),
        "both-forced": Config(orders=0, forced=2, restarts=1),
        "restarts": Config(forced=1, restarts=1, doubts=1),
        "ended": Config(orders=0, forced=1, crashes=1, ends=1),
        "ended-twice": Config(entries=0, orders=1, forced=1, restarts=1, ends=2),
        "everything": Config(entries=2, orders=2, forced=1, crashes=1, doubts=1),
    }

    config: Config

    def first(self) -> State:
        paris, lyon = rules.first_seat(first=True), rules.first_seat(first=False)
        return State((Site(paris, running=1), Site(lyon)), self.config)

    # --- the rules, each of which can be left out

    def may_start(self, seat: GroupSeat) -> bool:
        return rules.may_start(seat if self.has["sure-first"] else seat._replace(sure=True))

    def learnt(self, index: int, seat: GroupSeat, message: Message) -> GroupSeat:
        """Return the seat of a site after a message."""
        gone_back = message.seat.role is SiteRole.FOLLOWING and seat.role is not SiteRole.ASKING
        if gone_back and not self.has["go-back"]:
            return rules.confirm(seat, message.seat)
        if not self.has["new-answer"]:
            message = message._replace(answer=True)
        return heard_by(index, seat, message)

    def numbered(self, index: int, before: GroupSeat, after: GroupSeat) -> GroupSeat:
        """Return the seat with the number that it has without the rules about numbers."""
        if not self.has["own-numbers"]:
            return after._replace(number=before.number + 1)
        if not self.has["new-number"] and rules.owns(before.number, first=index == 0):
            return after._replace(number=before.number)
        return after

    def accepts_copy(self, seat: GroupSeat, number: int) -> bool:
        if not self.has["no-old-copies"]:
            number = seat.number
        if not self.has["keep-changes"] and seat.role is SiteRole.OVERTAKEN:
            seat = rules.discard(seat)
        return rules.accepts_copy(seat, number)

    def sit(self, site: Site, seat: GroupSeat) -> Site:
        """Return a site with another seat."""
        stored = None if self.has["store-first"] else site.seat
        ended = site.ended and seat.role is SiteRole.SERVING
        return site._replace(seat=seat, stored=stored, ended=ended)

    # --- promises

    def violation(self, s: State) -> str:
        if all(site.running for site in s.sites) and not s.excused:
            return "TWICE: the VM runs at both sites"
        return ""

    def rests(self, s: State) -> bool:
        """Return whether one site serves for good, and the other one has accepted that."""
        if s.removed:
            return True
        for site, other in (s.sites, s.sites[::-1]):
            waits = other.seat.role in (SiteRole.FOLLOWING, SiteRole.OVERTAKEN)
            if self.may_start(site.seat) and waits and not other.running:
                return bool(site.running) and site.seat.number == other.seat.number
        return False

    # --- steps

    def steps(self, s: State) -> Iterator[Step]:
        for index in () if s.removed else (0, 1):
            yield from self.work(s, index)
            yield from self.talk(s, index)
            yield from self.orders(s, index)
            yield from self.failures(s, index)

    def work(self, s: State, index: int) -> Iterator[Step]:
        """The VM starts, writes and stops, and its disk is copied."""
        name, site, other = NAMES[index], s.sites[index], s.sites[1 - index]
        if self.may_start(site.seat) and not site.running:
            started = site._replace(running=site.seat.number)
            yield Step(f"{name} starts the VM", with_site(s, index, started), True)
        if site.running and rules.must_stop(site.seat):
            yield Step(f"{name} stops the VM", with_site(s, index, site._replace(running=0)), True)
        if site.running and s.left.entries:
            yield Step(f"a client appends to the VM in {name}", self.appended(s, index), False)
        if site.ended and rules.accepts_copy(other.seat, site.seat.number) and not other.running:
            yield Step(f"{NAMES[1 - index]} removes the group", s._replace(removed=True), True)
        sends = site.seat.role in (SiteRole.SERVING, SiteRole.RELEASING) and not site.ended
        if sends and site.disk != other.disk:
            copy = Copy(1 - index, site.seat.number, site.disk)
            older = {each for each in s.copies if each[:2] == copy[:2]}
            sent = s._replace(copies=s.copies - older | {copy})
            yield Step(f"{name} sends a copy", sent, True)
        for copy in s.copies:
            if copy.to == index and self.accepts_copy(site.seat, copy.number):
                yield Step(f"{name} stores a copy", self.stored(s, index, copy), True)
        if site.seat.role is SiteRole.RELEASING:
            stopped = not site.running or not self.has["stop-first"]
            if stopped and (site.disk == other.disk or not self.has["last-changes"]):
                seat = rules.release(site.seat)
                after = with_site(s, index, self.sit(site, seat))
                yield Step(f"{name} releases the group", after, True)

    def appended(self, s: State, index: int) -> State | str:
        """Return the state after a client has written at a site, and got the answer."""
        site = s.sites[index]
        disk = site.disk + "ab"[index]
        after = with_site(s, index, site._replace(disk=disk))
        after = after._replace(left=s.left._replace(entries=s.left.entries - 1))
        if rules.accepts_answer(s.followed, site.running):
            return after._replace(followed=site.running, saw=disk)
        if not self.has["follow-number"]:
            return "BOTH: a client gets answers of both sites"
        return after

    def stored(self, s: State, index: int, copy: Copy) -> State | str:
        """Return the state after a site has replaced its disk."""
        site = s.sites[index]
        if site.seat.role is SiteRole.OVERTAKEN:
            return "OVERWRITTEN: nobody has decided on the changes that only this site has"
        return with_site(s, index, site._replace(disk=copy.disk))._replace(copies=s.copies - {copy})

    def talk(self, s: State, index: int) -> Iterator[Step]:
        """A site states its seat, and learns that of the other one."""
        name, site = NAMES[index], s.sites[index]
        has_forgotten = site.ended and not self.has["keep-seat"]
        message = Message(
            1 - index, NO_SEAT if has_forgotten else site.seat._replace(sure=True), True
        )
        if message not in s.messages:
            after = s._replace(messages=s.messages | {message})
            yield Step(f"{name} answers that it is {described(message.seat)}", after, True)
        for message in s.messages:
            if message.to == index:
                seat = self.learnt(index, site.seat, message)
                text = f"{name} learns that {NAMES[1 - index]} is {described(message.seat)}"
                yield Step(text, self.seated(s, index, seat), True)
        if site.seat.role is SiteRole.ASKING and not self.has["ask-first"]:
            seat = site.seat._replace(role=SiteRole.SERVING)
            yield Step(f"{name} serves at once", self.seated(s, index, seat), True)
        if site.running and site.seat.role is SiteRole.SERVING and not site.seat.sure:
            seat = rules.prove(site.seat)
            yield Step(f"{name} finds its VM running", self.seated(s, index, seat), True)

    def seated(self, s: State, index: int, seat: GroupSeat) -> State | str:
        """Return the state after a site has learnt something, by which nothing may be lost."""
        site = s.sites[index]
        begins = seat.role is SiteRole.SERVING and site.seat.role is not SiteRole.SERVING
        if begins and site.disk != s.saw and not s.excused:
            return f"LOST: a client saw {s.saw!r}, the disk has {site.disk!r}"
        return with_site(s, index, self.sit(site, seat))

    def orders(self, s: State, index: int) -> Iterator[Step]:
        """Operators order failovers, and give them up."""
        name, site, left = NAMES[index], s.sites[index], s.left
        role, first = site.seat.role, index == 0
        if left.orders and role is SiteRole.FOLLOWING:
            seat = self.numbered(index, site.seat, rules.ask(site.seat, first=first))
            after = with_site(s, index, self.sit(site, seat))
            after = after._replace(left=left._replace(orders=left.orders - 1))
            yield Step(f"{name} is to take over", after, False)
        if left.doubts and role is SiteRole.ASKING:
            after = with_site(s, index, self.sit(site, rules.give_up(site.seat)))
            after = after._replace(left=left._replace(doubts=left.doubts - 1))
            yield Step(f"{name} gives up", after, False)
        if left.forced and not self.may_start(site.seat):
            seat = self.numbered(index, site.seat, rules.force(site.seat, first=first))
            after = with_site(s, index, self.sit(site, seat))
            yield Step(
                f"{name} is to take over by force",
                after._replace(
                    left=left._replace(forced=left.forced - 1),
                    followed=max(s.followed, seat.number),
                    saw=site.disk,
                    excused=s.excused or self.entitled(s, 1 - index),
                ),
                False,
            )
        if left.ends and role is SiteRole.SERVING and not site.ended:
            by_force = not site.seat.sure and self.entitled(s, 1 - index)
            after = with_site(s, index, site._replace(seat=rules.end(site.seat), ended=True))
            after = after._replace(
                left=left._replace(ends=left.ends - 1), excused=s.excused or by_force
            )
            yield Step(f"{name} ends the group alone", after, False)
        if role is SiteRole.OVERTAKEN and not site.running:
            after = with_site(s, index, self.sit(site, rules.discard(site.seat)))
            yield Step(f"{name} discards its changes", after, False)

    def entitled(self, s: State, index: int) -> bool:
        """Return whether a site serves, or by all rules will after a message that is under way."""
        site = s.sites[index]
        heard = (heard_by(index, site.seat, each) for each in s.messages if each.to == index)
        return bool(site.running) or any(map(rules.may_start, (site.seat, *heard)))

    def involved(self, s: State, index: int) -> bool:
        """Return whether a site has a right to serve, or has yet to stop."""
        return s.sites[index].seat.role is SiteRole.SERVING or self.entitled(s, index)

    def failures(self, s: State, index: int) -> Iterator[Step]:
        """A whole site crashes, or its VRM restarts."""
        name, site, left = NAMES[index], s.sites[index], s.left
        seat = rules.restart(site.stored or site.seat)
        back = site._replace(seat=rules.end(seat) if site.ended else seat, stored=None)
        old = frozenset(
            each._replace(answer=False) if each.to == index else each for each in s.messages
        )
        if left.restarts:
            after = with_site(s, index, back)._replace(messages=old)
            after = after._replace(left=left._replace(restarts=left.restarts - 1))
            yield Step(f"the VRM of {name} restarts", after, False)
        if left.crashes:
            after = with_site(s, index, back._replace(running=0))._replace(messages=old)
            after = after._replace(left=left._replace(crashes=left.crashes - 1))
            yield Step(f"{name} is lost, and returns", after, False)

    # --- equal states

    def merged(self, s: State) -> State:
        """Return the state without messages that have no effect any more."""
        messages = frozenset(
            e for e in s.messages if e.seat == NO_SEAT or e.seat.number >= s.sites[e.to].seat.number
        )
        copies = s.copies
        if self.has["no-old-copies"]:
            copies = frozenset(e for e in copies if e.number >= s.sites[e.to].seat.number)
        s = s._replace(messages=messages, copies=copies)
        if s.excused and not (self.involved(s, 0) and self.involved(s, 1)):
            s = s._replace(excused=False)
        return s


def heard_by(index: int, seat: GroupSeat, message: Message) -> GroupSeat:
    """Return the seat of a site after a message."""
    after = rules.learn(seat, message.seat, first=index == 0)
    return rules.confirm(after, message.seat) if message.answer else after


def with_site(s: State, index: int, site: Site) -> State:
    """Return the state with a changed site. What runs where it may answers with the new number."""
    if site.running and site.seat.role is SiteRole.SERVING:
        site = site._replace(running=site.seat.number)
    return s._replace(sites=put(s.sites, index, site))


def described(seat: GroupSeat) -> str:
    return f"{seat.role} at {seat.number}"
