"""Detection of Prometheus and Grafana on a machine, with commands to start or install them."""

from __future__ import annotations

import math
import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from cluster.system import shell
from cluster.system.features import Feature
from cluster.system.machine import system_families
from cluster.system.processes import program_name
from cluster.telemetry.observe import grafana_plugin
from cluster.telemetry.observe.places import (
    DASHBOARDS,
    GRAFANA_INI,
    PROMETHEUS_DATA,
    PROMETHEUS_YML,
    PROVISIONING,
)
from fusion.errors import Refused

PROMETHEUS = "prometheus"
GRAFANA = "grafana"
NAMES = (PROMETHEUS, GRAFANA)

#: Pages that answer once a program serves requests.
READY_PATHS = {PROMETHEUS: "/-/ready", GRAFANA: "/api/health"}

#: Commands that install a package, by the ``ID`` or ``ID_LIKE`` of a system.
_INSTALL = {
    "debian": "sudo apt-get install",
    "fedora": "sudo dnf install",
    "arch": "sudo pacman -S",
    "suse": "sudo zypper install",
    "alpine": "sudo apk add",
    "darwin": "brew install",
}
#: Pages with archives of the programs, for systems whose package manager is not known.
_DOWNLOADS = {
    PROMETHEUS: "https://prometheus.io/download/",
    GRAFANA: "https://grafana.com/grafana/download",
}
_GRAFANA_ON_DEBIAN = "https://grafana.com/docs/grafana/latest/setup-grafana/installation/debian/"

#: Prometheus' default for the time after a sample in which queries find it.
_LOOKBACK_S = 300

_ALSO_CALLED = {GRAFANA: ("grafana-server",)}  # before 9.4

#: Folders with servers that are not in every user's path.
_MORE_FOLDERS = ("/usr/sbin", "/usr/local/sbin", "/usr/share/grafana/bin")
_GRAFANA_HOMES = (Path("/usr/share/grafana"), Path("/usr/local/share/grafana"))

#: Folders named in wrappers of packages, with the program in them or in their ``bin``.
_PACKAGED = (*_GRAFANA_HOMES, Path("/usr/libexec/grafana"))

#: Folder to which some packages move Grafana's plugins, including the Prometheus data source.
_MOVED_PLUGINS = Path("/var/lib/grafana/plugins-bundled")

#: More than the size of any wrapper; the program itself is thousands of times as large.
_SCRIPT_BYTES = 65536


@dataclass(frozen=True, slots=True)
class Program:
    """A program to start; it serves ``port`` at ``address``, unless that is 0."""

    name: str
    command: tuple[str, ...]
    port: int = 0
    environment: Mapping[str, str] = field(default_factory=dict)
    address: str = "127.0.0.1"

    @property
    def url(self) -> str:
        return _url(self.port) if self.port else ""


def is_here(name: str) -> bool:
    """Return whether ``name``, Prometheus or Grafana, is installed."""
    return _server(name) is not None


def how_to_get(name: str) -> str:
    """Return how ``name`` is installed on this system."""
    system = next((each for each in system_families() if each in _INSTALL), None)
    if system is None:
        archive = f"download it from {_DOWNLOADS[name]} and add its folder to PATH"
        return f"install the package '{name}', or {archive}"
    command = f"install the package '{name}' with '{_INSTALL[system]} {name}'"
    if (name, system) == (GRAFANA, "debian"):
        return f"{command}, after adding the Grafana Labs repository ({_GRAFANA_ON_DEBIAN})"
    return command


def require(name: str) -> str:
    """Return the path of a program. Raises ``Refused`` where it is not installed."""
    server = _server(name)
    if server is None:
        raise Refused(why_missing(name))
    return server


def require_promtool() -> str:
    """Return the path of the checker that comes with Prometheus. Raises ``Refused``."""
    beside_prometheus = shutil.which("promtool", path=Path(require(PROMETHEUS)).resolve().parent)
    promtool = beside_prometheus or _server("promtool")
    if promtool is None:
        raise Refused(
            "promtool is needed to check your rules, but is not installed; it comes with "
            f"Prometheus ({_DOWNLOADS[PROMETHEUS]}), or on some systems as the package 'promtool'"
        )
    return promtool


def why_missing(name: str) -> str:
    """Return why ``name`` is not found, with the remedy; empty if it is installed."""
    if is_here(name):
        return ""
    if file := _server(name, os.F_OK):
        return (
            f"{name} cannot be started: you don't have permission to execute {file}; change its "
            "permissions"
        )
    return f"{name} is not installed: {how_to_get(name)}"


def prometheus_url(ports: Mapping[str, int]) -> str:
    """Return the address of Prometheus."""
    return _url(ports[PROMETHEUS])


def grafana_url(ports: Mapping[str, int]) -> str:
    """Return the address of Grafana, for links in alerts; empty if it won't be started."""
    will_start = GRAFANA in ports and is_here(GRAFANA)
    return _url(ports[GRAFANA]) if will_start else ""


def _url(port: int) -> str:
    return f"http://127.0.0.1:{port}"


def prometheus(folder: Path, port: int, data: Path | None = None, scrape_s: float = 0) -> Program:
    """Return a Prometheus with the configuration in ``folder``, and by default its data there.

    ``scrape_s`` is the interval of its samples.
    """
    command = (
        require(PROMETHEUS),
        f"--config.file={folder / PROMETHEUS_YML}",
        f"--web.listen-address=127.0.0.1:{port}",
        f"--storage.tsdb.path={data or folder / PROMETHEUS_DATA}",
        "--storage.tsdb.retention.size=1GB",
    )
    lookback_s = math.ceil(2 * scrape_s)
    longer = [f"--query.lookback-delta={lookback_s}s"] if lookback_s > _LOOKBACK_S else []
    # This option also lets every user of the machine end it, so the signal is better.
    reloading = [] if Feature.RELOAD_SIGNAL.is_available else ["--web.enable-lifecycle"]
    return Program(PROMETHEUS, (*command, *longer, *reloading), port)


def receiving_prometheus(folder: Path, port: int, scrape_s: float, scrapes: int) -> Program:
    """Return a Prometheus that accepts the samples of a past time, and writes snapshots."""
    # It refuses samples that are older than its newest one by half a block.
    block_s = max(7200, math.ceil(4 * (scrapes + 1) * scrape_s))
    options = (
        "--web.enable-remote-write-receiver",
        "--web.enable-admin-api",
        f"--storage.tsdb.min-block-duration={block_s}s",
        f"--storage.tsdb.max-block-duration={block_s}s",
        "--query.timeout=10m",
    )
    plain = prometheus(folder, port, scrape_s=scrape_s)
    return replace(plain, command=(*plain.command, *options))


def grafana(folder: Path, port: int, added_plugins: Path) -> Program:
    """Return a Grafana with the files in ``folder``, and its data there.

    ``added_plugins`` is the folder of ``plugin_command``.
    """
    found = Path(require(GRAFANA))
    server = _unwrapped(found)
    command = (str(server), "server") if program_name(server.name) == GRAFANA else (str(server),)
    home, own = _grafana_home(server, found), folder / "grafana"
    plugins = grafana_plugin.find_folder(found, home, added_plugins)
    settings = {
        "GF_SERVER_HTTP_ADDR": "127.0.0.1",
        "GF_SERVER_HTTP_PORT": str(port),
        "GF_PATHS_DATA": str(own / "data"),
        "GF_PATHS_LOGS": str(own / "log"),
        "GF_PATHS_PLUGINS": str(plugins or own / "plugins"),
        "GF_PATHS_PROVISIONING": str(folder / PROVISIONING),
        "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": str(folder / DASHBOARDS / "datacenter.json"),
        # On loopback for the local user: no login, and no connections to the internet.
        "GF_AUTH_ANONYMOUS_ENABLED": "true",
        "GF_AUTH_ANONYMOUS_ORG_ROLE": "Editor",
        # Anybody could log in as the default administrator, and add a data source as a proxy.
        "GF_AUTH_BASIC_ENABLED": "false",
        "GF_AUTH_DISABLE_LOGIN_FORM": "true",
        "GF_ANALYTICS_REPORTING_ENABLED": "false",
        "GF_ANALYTICS_CHECK_FOR_UPDATES": "false",
        "GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES": "false",
        "GF_NEWS_NEWS_FEED_ENABLED": "false",
        "GF_SECURITY_DISABLE_GRAVATAR": "true",
        "GF_SNAPSHOTS_EXTERNAL_ENABLED": "false",
        "GF_PLUGINS_PLUGIN_ADMIN_ENABLED": "false",
        "GF_PLUGINS_PREINSTALL_DISABLED": "true",
        "GF_PLUGINS_PUBLIC_KEY_RETRIEVAL_DISABLED": "true",
    }
    has_own_plugins = grafana_plugin.is_in(home / "data" / _MOVED_PLUGINS.name)
    if os.access(_MOVED_PLUGINS, os.R_OK) and not has_own_plugins:
        settings["GF_PATHS_BUNDLED_PLUGINS"] = str(_MOVED_PLUGINS)
    options = ("--homepath", str(home), "--config", str(folder / GRAFANA_INI))
    return Program(GRAFANA, (*command, *options), port, settings)


def plugin_command(added_plugins: Path) -> str:
    """Return the command that installs the plugin for Prometheus into the folder ``added_plugins``.

    The folders of packages would need root, and on some systems their users cannot read them.
    """
    found = Path(require(GRAFANA))
    server = _unwrapped(found)
    options = ("--homepath", str(_grafana_home(server, found)), "--pluginsDir", str(added_plugins))
    return shell.join((str(server), "cli", *options, "plugins", "install", grafana_plugin.ID))


def _unwrapped(server: Path) -> Path:
    """Return the program itself where ``server`` is a wrapper of its package.

    Wrappers add the machine's configuration: ordinary users may not read it, and it may name the
    database of the site. Old ones add it in a way that prevents any other configuration.
    """
    try:
        with server.open("rb") as opened:
            script = opened.read(_SCRIPT_BYTES)
    except OSError:
        return server  # executable files are not always readable
    if not script.startswith(b"#!"):
        return server
    for folder in _PACKAGED:
        for program in (folder / "bin" / server.name, folder / "bin" / GRAFANA, folder / GRAFANA):
            if os.fsencode(folder) in script and os.access(program, os.X_OK):
                return program
    return server


def _grafana_home(server: Path, found: Path) -> Path:
    """Return the folder with the defaults and pages of ``server``.

    ``found`` is the program or wrapper on the path.
    """
    around = [program.resolve().parent.parent for program in (server, found)]
    homes = (*around, *(folder / "share" / "grafana" for folder in around), *_GRAFANA_HOMES)
    # Unlike the methods of paths, this raises no error for a folder that may not be entered.
    usable = (home for home in homes if os.access(home / "conf" / "defaults.ini", os.F_OK))
    return next(usable, around[0])


def _server(name: str, mode: int = os.F_OK | os.X_OK) -> str | None:
    path = os.pathsep.join((os.environ.get("PATH", os.defpath), *_MORE_FOLDERS))
    candidates = (name, *_ALSO_CALLED.get(name, ()))
    return next((found for each in candidates if (found := shutil.which(each, mode, path))), None)
