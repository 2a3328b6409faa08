"""The table of procedures, and the answers to them."""

from __future__ import annotations

from cluster.frontends.libvirt.answers import answers
from cluster.frontends.libvirt.protocol.procedures import EVENTS, PROCEDURES, REFUSED


def test_each_procedure_of_the_table_has_a_method() -> None:
    missing = [each.name for each in PROCEDURES.values() if each.number not in answers._METHODS]
    assert missing == []


def test_each_number_has_one_place() -> None:
    events = {each.number for each in EVENTS.values()}
    assert not PROCEDURES.keys() & REFUSED.keys()
    assert not events & (PROCEDURES.keys() | REFUSED.keys())


def test_method_names_follow_words() -> None:
    assert answers.method_name("DomainGetXMLDesc") == "domain_get_xml_desc"
    assert answers.method_name("ConnectGetURI") == "connect_get_uri"
    assert answers.method_name("DomainMigratePerform3Params") == "domain_migrate_perform3_params"
