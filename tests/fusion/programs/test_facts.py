"""Merging of the facts of hosts, in orders that no test with processes can force."""

from fusion.programs.facts import GuestFact, GuestState, MergedFacts

OFF, BOOTING, EXECUTING, _, PAUSED = GuestState


def fact(host, epoch, state=EXECUTING, boot=1, **others):
    return GuestFact("vm", 1, host, epoch, boot, state, **others)


def merged(*facts):
    found = MergedFacts()
    for each in facts:
        found.add(each.host, each)
    return found


def seen(facts):
    return facts.status.state, facts.status.life, facts.status.host


def test_a_migration_keeps_the_life_whichever_host_is_first():
    leaving, arrival = fact("a", 1, PAUSED, kept=True), fact("b", 2, arrived=True)
    source_first = merged(fact("a", 1), leaving)
    source_first.lose("a", "it has left")
    assert seen(source_first) == (PAUSED, 1, "")
    source_first.add("b", arrival)
    destination_first = merged(fact("a", 1), arrival, leaving)
    destination_first.lose("a", "it has left")
    assert seen(source_first) == seen(destination_first) == (EXECUTING, 1, "b")


def test_a_boot_that_nobody_saw_begins_a_new_life():
    assert seen(merged(fact("a", 1), fact("a", 1, boot=2))) == (EXECUTING, 2, "a")
    assert seen(merged(fact("a", 1), fact("b", 2))) == (EXECUTING, 2, "b")


def test_an_arrival_after_the_end_begins_a_new_life():
    facts = merged(fact("a", 1), fact("a", 1, OFF), fact("b", 2, arrived=True))
    assert seen(facts) == (EXECUTING, 2, "b")


def test_a_host_that_wakes_after_a_restart_elsewhere_has_no_effect():
    facts = merged(fact("a", 1))
    facts.hang("a")
    assert seen(facts) == (PAUSED, 1, "a")
    facts.add("b", fact("b", 2, BOOTING))
    facts.add("a", fact("a", 1))
    facts.hang("a")
    facts.lose("a", "it was discarded")
    assert seen(facts) == (BOOTING, 1, "b")


def test_the_loss_of_another_host_of_the_process_has_no_effect():
    facts = MergedFacts()
    facts.add("process", fact("b", 2))
    facts.lose("process", "it has left", host="a")
    assert seen(facts) == (EXECUTING, 1, "b")
    facts.lose("process", "its host died")
    assert seen(facts) == (OFF, 1, "")


def test_kept_memory_ends_only_by_news_that_is_not_older():
    facts = merged(fact("a", 5, kept=True))
    facts.abandon(5, "its VM has stopped")
    assert seen(facts) == (EXECUTING, 1, "a")
    facts.lose("a", "its host died")
    facts.abandon(4, "its VM has stopped")
    assert seen(facts) == (PAUSED, 1, "")
    facts.abandon(5, "its VM has stopped")
    assert seen(facts) == (OFF, 1, "")
