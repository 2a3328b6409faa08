"""Removal of secrets from texts, as a table."""

from __future__ import annotations

import pytest

from cluster.live.run.credentials import Fingerprint
from cluster.tools.support.collection.redaction import Redaction, secrets_in_url


@pytest.mark.parametrize(
    "text",
    [
        "GET /?token=SECRET1&x=1",
        "{'RAY_AUTH_TOKEN': 'a SECRET1', 'x': 1}",
        '{"password": "a \\" SECRET1"}',
        '{\\"password\\": \\"a SECRET1\\"}',
        "Authorization: Bearer SECRET1SECRET1",
        "Cookie: a=1; session=SECRET1",
        "X-Auth-Key: SECRET1",
        "--password SECRET1",
        "postgres://me:SECRET1@db/shop",
        "POST https://example.org/hook/SECRET1 failed",
        "https://example.org?SECRET1",
        "environ({'HOME': 'SECRET1'})",
        "-----BEGIN EC PRIVATE KEY-----\nSECRET1\n-----END EC PRIVATE KEY-----",
        "ValueError: cannot parse b'SECRET1 of a guest'",
    ],
)
def test_what_has_the_form_of_a_secret_is_removed(text):
    assert "SECRET1" not in Redaction(()).text(text)


@pytest.mark.parametrize(
    "text",
    [
        "http://127.0.0.1:17001/metrics",
        "https://127.0.0.1:7443",
        "log in first: the header doesn't contain a valid session token",
        "host 'cna-b' lacks 'production' since rack b's switch is down",
        "the administrator has basic requirements",
    ],
)
def test_other_texts_stay(text):
    assert Redaction(["admin"]).text(text) == text


def test_a_password_that_is_a_word_leaves_the_structure():
    (found,) = Redaction(["host", "1"]).documents([{"host": "the host", "epoch": 1}])
    assert found == {"host": "the [removed]", "epoch": 1}


def test_fingerprints_find_a_secret_within_other_text():
    redaction = Redaction((), [Fingerprint.of("kT7-é_long-one")])
    assert redaction.documents(["xxkT7-é_long-oneyy", "s"]) == ["xx[removed]yy", "s"]


def test_words_in_the_path_of_a_webhook_are_no_secrets():
    found = secrets_in_url("https://example.org/services/Ab12cd34ef?key=zz%2Fy1234567")
    assert {"Ab12cd34ef", "zz/y1234567", "zz%2Fy1234567"} <= found
    assert "services" not in found
