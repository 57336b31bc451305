"""The configuration of nginx. Ports, folders and numbers are all that differs; routes are given to it while it runs."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from addons.ingress.routing.annotations import HEADER_BYTES_MAX, Options
from addons.ingress.routing.path_patterns import MATCH_STEPS_MAX

MODULES = Path("/usr/lib/nginx/modules")
# In a folder of its own, because nginx gives everybody access to its sockets.
SOCKET = Path("private") / "admin.sock"
# For routes with longer timeouts than usual. nginx cannot set this one for each request.
UPLOAD_PAUSE_S_MAX = 3600
# As nginx' configuration writes it.
_END_OF_LINE = r"\r\n"


@dataclass(frozen=True)
class EngineSettings:
    """Settings of nginx.

    Attributes:
        folder: folder of its files.
        http_port, https_port: ports for requests.
        workers: number of processes.
        connections: number of connections of each process, with those to pods.
    """

    folder: Path
    http_port: int
    https_port: int
    workers: int
    connections: int = 512


_TEMPLATE = """\
daemon off;
worker_processes {workers};
pid {folder}/nginx.pid;
error_log stderr warn;
load_module {modules}/ndk_http_module.so;
load_module {modules}/ngx_http_lua_module.so;
events {{ worker_connections {connections}; }}
http {{
  access_log off;
  # nginx keeps the values of variables that its configuration names. Otherwise each use would give another identity.
  log_format unused $request_id;
  server_tokens off;
  # The headers for the pods fill more than the usual 4 kB, and further memory costs more time than they do.
  request_pool_size 28k;
  # Requests that nginx refuses itself are logged without them.
  uninitialized_variable_warn off;
  keepalive_requests 100000;
  client_body_temp_path {folder}/bodies;
  proxy_temp_path {folder}/responses;
  fastcgi_temp_path {folder}/unused;
  uwsgi_temp_path {folder}/unused;
  scgi_temp_path {folder}/unused;
  lua_package_path "{package}/?.lua;;";
  lua_regex_match_limit {match_steps};
  lua_shared_dict ingress 128m;
  lua_shared_dict counters 16m;
  lua_shared_dict limits 8m;
  # Read by the main process, since the others may lack the right.
  init_by_lua_block {{ router = require "router" }}
  init_worker_by_lua_block {{ require("request_counters").start() }}
  # Other protocols would pass the rules for hosts and paths.
  map $http_upgrade $upgrade_headers {{
    default '';
    ~*^websocket$ "{line}Connection: upgrade{line}Upgrade: websocket";
  }}
  # The client's spelling, with the port by which it came. HTTP/1.0 may have none.
  map $http_host $client_host {{ '' $host; default $http_host; }}
  map $http_x_request_id $given_request_id {{ '' $request_id; default $http_x_request_id; }}
  # Unlike with `set`, requests that do not use them do no work for them.
  map '' $asked_host {{ default ''; }}
  map '' $mirrored_uri {{ default ''; }}
  upstream pods {{
    server 0.0.0.1;
    balancer_by_lua_block {{ router.balance() }}
    keepalive 256;
    keepalive_requests 100000;
    # Many servers close idle connections after 5 seconds. A POST that meets this would fail, so nginx is first.
    keepalive_timeout 4s;
  }}
  upstream mirrors {{
    server 0.0.0.1;
    balancer_by_lua_block {{ router.balance_mirror() }}
  }}
  server {{
    listen unix:{folder}/{socket};
    client_max_body_size 128m;
    client_body_buffer_size 128m;
    location / {{ content_by_lua_block {{ router.update() }} }}
  }}
  ssl_certificate {folder}/default.pem;
  ssl_certificate_key {folder}/default.pem;
  ssl_certificate_by_lua_block {{ router.certificate() }}
  ssl_protocols TLSv1.2 TLSv1.3;
  ssl_session_cache shared:tls:10m;
  client_max_body_size 0;
  proxy_request_buffering off;
  proxy_buffering off;
  proxy_http_version 1.1;
  # Room for the headers of a response, which are large where users log in.
  proxy_buffer_size {header_kb}k;
  proxy_buffers 8 {header_kb}k;
  grpc_buffer_size {header_kb}k;
  # Otherwise answers of pods could choose locations of nginx, and fill its disk.
  proxy_ignore_headers X-Accel-Redirect X-Accel-Buffering;
  grpc_ignore_headers X-Accel-Redirect;
  {timeouts}
  client_body_timeout {pause_s}s;
  log_by_lua_block {{ router.count() }}
  {http_server}
  {https_server}
}}
"""

# One for each scheme: what a server knows of itself is text here, and no work for each request.
_SERVER = """server {{
    listen {port} {options} backlog=4096;
    listen [::]:{port} {options} backlog=4096 ipv6only=on;
    proxy_next_upstream error timeout;
    {headers}
    location / {{
      access_by_lua_block {{ router.route() }}
      proxy_pass http://pods;
    }}
    location @https {{ proxy_pass https://pods; }}
    location @grpc {{ grpc_pass grpc://pods; }}
    location @grpcs {{ grpc_pass grpcs://pods; }}
    location = /.steersman/mirror {{
      internal;
      proxy_pass http://mirrors$mirrored_uri;
      {changed_headers}
    }}
    location @mirrored_http {{
      mirror /.steersman/mirror;
      # Larger bodies are not copied. These stay in memory, because the processes may lack the right to write files.
      client_body_buffer_size 1m;
      client_max_body_size 1m;
      # Otherwise the next request of the connection would wait for the copy.
      keepalive_timeout 0;
      header_filter_by_lua_block {{ router.change_response() }}
      proxy_next_upstream error;
      proxy_pass http://pods;
      {changed_headers}
    }}
    {changing_locations}
  }}"""

# For routes that change headers. A timeout of the route is one for all attempts.
_CHANGING_LOCATION = """location @{name}_{protocol} {{
      header_filter_by_lua_block {{ router.change_response() }}
      {module}_next_upstream {repeated};
      {module}_pass {protocol}://pods;
      client_body_timeout {pause_s}s;
      {headers}
    }}"""


def _timeouts() -> str:
    """Return the timeouts of routes that have none of their own."""
    named = list(zip(("connect", "send", "read"), Options.timeouts_s, strict=True))
    return " ".join(f"{module}_{name}_timeout {value}s;" for module in ("proxy", "grpc") for name, value in named)


def _headers(scheme: str, port: int, asked_host: str = "") -> str:
    """Return the headers that pods get; `asked_host` is a variable with another host than the client's."""
    host = "$client_host"
    about = {
        "Host": asked_host or host,
        "X-Real-IP": "$remote_addr",
        "X-Forwarded-For": "$remote_addr",
        "X-Forwarded-Host": host,
        "X-Forwarded-Port": str(port),
        "X-Forwarded-Proto": scheme,
        "X-Forwarded-Scheme": scheme,
        "X-Scheme": scheme,
        "X-Request-ID": "$given_request_id",
    }
    # An empty value drops the header. CGI programs would take "Proxy" for the variable HTTP_PROXY.
    optional = {"X-Original-Forwarded-For": "$http_x_forwarded_for", "Proxy": '""'}
    # nginx spends more time on each of its headers than on their text, so the first one has the text of all.
    first, *others = about
    lines = [about[first], *(f"{name}: {about[name]}" for name in others)]
    return "\n    ".join(
        [
            *(f"grpc_set_header {name} {value};" for name, value in (about | optional).items()),
            *(f"proxy_set_header {name} {value};" for name, value in optional.items()),
            # The client's headers of these names are dropped.
            *(f'proxy_set_header {name} "";' for name in (*others, "Upgrade", "Connection")),
            f'proxy_set_header {first} "{_END_OF_LINE.join(lines)}$upgrade_headers";',
        ]
    )


def _server(scheme: str, port: int) -> str:
    changed_headers = _headers(scheme, port, "$asked_host")
    return _SERVER.format(
        port=port,
        options="ssl http2" if scheme == "https" else "",
        headers=_headers(scheme, port),
        changed_headers=changed_headers,
        changing_locations="\n    ".join(
            _CHANGING_LOCATION.format(
                name=name,
                repeated=repeated,
                pause_s=pause_s,
                protocol=protocol,
                module="grpc" if protocol.startswith("grpc") else "proxy",
                headers=changed_headers,
            )
            for name, repeated, pause_s in (
                ("changed", "error timeout", Options.timeouts_s[1]),
                ("timed", "error", Options.timeouts_s[1]),
                ("patient", "error timeout", UPLOAD_PAUSE_S_MAX),
            )
            for protocol in ("http", "https", "grpc", "grpcs")
        ),
    )


def render(settings: EngineSettings) -> str:
    """Return the configuration file."""
    return _TEMPLATE.format(
        workers=settings.workers,
        line=_END_OF_LINE,
        connections=settings.connections,
        folder=settings.folder,
        modules=MODULES,
        package=Path(__file__).parent / "lua",
        match_steps=MATCH_STEPS_MAX,
        socket=SOCKET,
        header_kb=HEADER_BYTES_MAX // 1024,
        timeouts=_timeouts(),
        pause_s=Options.timeouts_s[1],
        http_server=_server("http", settings.http_port),
        https_server=_server("https", settings.https_port),
    )
