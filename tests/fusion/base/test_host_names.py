"""Names of hosts with and without their domain."""

import pickle

import pytest

from fusion.base.host_names import AmbiguousHostError, HostNames, domain_of, without_domain

ONE_DOMAIN = HostNames(["esx-01.example.org", "esx-02.example.org", "db-01.Example.ORG"])
MIXED = HostNames(["esx-01.a.org", "esx-01.b.org", "esx-02.a.org", "esx-03", "esx-03.a.org"])


@pytest.mark.parametrize(
    ("name", "short", "domain"),
    [
        ("esx-01.Example.org", "esx-01", "example.org"),
        ("pve1.lan", "pve1", "lan"),
        ("7.dc1.example.org", "7", "dc1.example.org"),
        ("esx-01", "esx-01", ""),
        ("10.0.0.1", "10.0.0.1", ""),
        ("node.1", "node.1", ""),
    ],
)
def test_a_name_is_divided_at_its_first_dot_unless_it_is_an_address(name, short, domain):
    assert (without_domain(name), domain_of(name)) == (short, domain)


@pytest.mark.parametrize(
    ("pattern", "hosts"),
    [
        ("esx-02", ["esx-02.a.org"]),
        ("esx-03", ["esx-03"]),
        ("esx-0[13]", ["esx-03"]),
        ("esx-0[12]", ["esx-01.a.org", "esx-01.b.org", "esx-02.a.org"]),
        ("*.b.org", ["esx-01.b.org"]),
        ("esx-02.a", []),
        ("esx", []),
    ],
)
def test_names_without_domain_are_tried_only_if_no_full_name_matches(pattern, hosts):
    assert MIXED.select(pattern) == hosts


def test_a_single_name_must_be_unique():
    with pytest.raises(AmbiguousHostError) as refusal:
        MIXED.full_name("esx-01")
    sentence = "esx-01 matches several hosts: esx-01.a.org, esx-01.b.org; use the full name"
    assert str(refusal.value) == sentence
    assert str(pickle.loads(pickle.dumps(refusal.value))) == sentence


def test_only_what_needs_the_short_names_is_replaced():
    assert ONE_DOMAIN.full_name("esx-01") == "esx-01.example.org"
    assert ONE_DOMAIN.full_name("esx-0?") == "esx-0?"
    assert ONE_DOMAIN.full_name("san-1") == "san-1"
    assert ONE_DOMAIN.resolve(["db-*", "esx-0?", "san-1"]) == (
        "db-*",
        "esx-0?.example.org",
        "san-1",
    )
    assert MIXED.resolve(["esx-0[12]"]) == ("esx-01.a.org", "esx-01.b.org", "esx-02.a.org")


def test_names_that_contain_a_host_lose_the_domain_with_it():
    others = ["ssd.esx-01.example.org", "esx-01.example.org.eth0", "nfs.example.org"]
    names = HostNames(ONE_DOMAIN.names, others)
    assert names.shorten(" ".join(others)) == "ssd.esx-01 esx-01.eth0 nfs.example.org"
    assert names.resolve(["ssd.esx-01", "esx-0?.eth0", "nfs"]) == (*others[:2], "nfs")
    assert names.among(others).select("esx-01") == []


def test_the_full_name_of_another_party_comes_first_and_keeps_the_domain_in_views():
    names = HostNames(["san-1.example.org"], ["san-1"])
    assert names.full_name("san-1") == "san-1"
    assert names.shown("san-1.example.org") == "san-1.example.org"


@pytest.mark.parametrize(
    ("hosts", "domain"),
    [
        (ONE_DOMAIN.names, "example.org"),
        (["a.lan"], "lan"),
        (["a.lan", "b"], ""),
        (["a.x.org", "b.y.org"], ""),
        (["a.lan", "a.LAN"], ""),
        (["10.0.0.1", "11.0.0.1"], ""),
        ([], ""),
    ],
)
def test_a_domain_is_shared_only_by_all_hosts(hosts, domain):
    assert HostNames(hosts).shared_domain == domain


def test_a_sentence_loses_the_domain_of_hosts_only():
    kept = "www.example.org, my-esx-01.example.org, logs/esx-01.example.org, esx-01.example.org.log"
    sentence = f"host:db-01.Example.ORG and (esx-01.example.org) run {kept} on esx-02.example.org."
    assert ONE_DOMAIN.shorten(sentence) == f"host:db-01 and (esx-01) run {kept} on esx-02."
    assert MIXED.shorten("esx-02.a.org") == MIXED.shown("esx-02.a.org") == "esx-02.a.org"


def test_a_pattern_loses_the_domain_only_if_it_selects_hosts():
    sentence = "web-*.example.org should be on esx-0[12].example.org, not on *.example.org"
    shown = "web-*.example.org should be on esx-0[12], not on *.example.org"
    assert ONE_DOMAIN.shorten(sentence) == shown


def test_a_name_that_a_cluster_has_too_stays_whole():
    names = HostNames(ONE_DOMAIN.names, ["esx-01.example.org"])
    assert names.shorten("esx-01.example.org, esx-02.example.org") == "esx-01.example.org, esx-02"
