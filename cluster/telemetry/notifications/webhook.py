"""Webhooks: each notification is the JSON document of one HTTP request."""

from __future__ import annotations

import json
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from urllib.parse import quote

from cluster.telemetry.notifications.notification import Notification
from cluster.telemetry.notifications.receiver import TIME_LIMIT_S, NotDelivered, Rejected
from fusion.settings.alarm_receivers import web_address

#: Answers of 4xx after which a request may succeed later.
_LATER = (408, 425, 429)


class Webhook:
    """An HTTP server that takes notifications. Proxies and redirections are not followed."""

    def __init__(self, url: str) -> None:
        """Raise ``InvalidInput`` if ``url`` is not the complete address of a web server."""
        parts = web_address(url)
        host, port = parts.hostname or "", parts.port
        self._secure, self._host, self._port = parts.scheme == "https", host, port
        # Tokens in the path or query stay as they are; anything else is quoted.
        target = parts.path or "/"
        if parts.query:
            target += f"?{parts.query}"
        self._target = quote(target, safe="/?&=%:@!$'()*+,;~-._")
        self.name = f"webhook {parts.scheme}://{host}{f':{port}' if port else ''}"

    def send(self, notification: Notification) -> None:
        body = json.dumps(notification.document, ensure_ascii=False).encode()
        headers = {"Content-Type": "application/json; charset=utf-8", "User-Agent": "fusion"}
        kind = HTTPSConnection if self._secure else HTTPConnection
        try:
            with closing(kind(self._host, self._port, timeout=TIME_LIMIT_S)) as connection:
                connection.request("POST", self._target, body, headers)
                status = connection.getresponse().status
        except (OSError, HTTPException) as error:
            raise NotDelivered(str(error) or type(error).__name__) from None
        if 300 <= status < 500 and status not in _LATER:
            raise Rejected(f"it responded with status {status}")
        if status >= 300:
            raise NotDelivered(f"it responded with status {status}")
