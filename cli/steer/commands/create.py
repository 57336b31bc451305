"""`steer create`: objects from manifests or from flags."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click
from steersman.client import Api

from steer import session
from steer.apply.exports import portable_object
from steer.commands import create_backup
from steer.errors import USAGE, CommandError
from steer.flags.key_value_files import entries, read
from steer.flags.kubectl_flags import save_config_option, saves_config, validate_option
from steer.flags.params import DURATION, Command, Group, dry_run_option, explicit_value, manager_option, result_option
from steer.generators import Data, access, configuration, networking, policies, workloads
from steer.generators.create_generated import create_command, create_object, create_options
from steer.output.results import ErrorCollector, Results, print_data
from steer.selection.resources import read_manifests

F = TypeVar("F", bound=Callable[..., Any])

EPILOG = """\b
Examples:
  steer create -f pod.yaml                                    from a manifest; fails if the object exists
  steer create deployment web --image shop/web:1 --replicas 3
  steer create configmap site --from-file index.html --from-literal color=blue
  steer create secret generic db --from-literal password=...
  steer create deployment web --image shop/web:1 --dry-run=client -o yaml > web.yaml
"""


@click.group(cls=Group, invoke_without_command=True, epilog=EPILOG, subcommand_metavar="[KIND NAME ...]")
@session.file_options
@click.option(
    "-l", "--selector", default="", metavar="SELECTOR", help="With -f: create only objects whose labels match."
)
@session.namespace_option
@manager_option
@dry_run_option
@result_option
@save_config_option
@validate_option
@click.pass_context
def command(
    ctx: click.Context,
    filenames: tuple[str, ...],
    recursive: bool,
    selector: str,
    namespace: str | None,
    manager: str,
    dry_run: str,
    fmt: str | None,
) -> None:
    """Create objects from manifests (-f) or from flags. Fails if an object already exists."""
    if ctx.invoked_subcommand is not None:
        if filenames:
            raise CommandError("-f cannot be combined with a kind", USAGE)
        return
    if not filenames:
        raise CommandError("nothing to create: specify -f FILE, or a kind and a name (see steer create --help)", USAGE)

    async def work(api: Api) -> int:
        from steersman.rules import selectors

        query = selectors.parse(selector)
        results, failures = Results(fmt, dry_run), ErrorCollector()
        for target in read_manifests(api, filenames, recursive=recursive, failures=failures):
            if not query.matches(target.manifest.metadata.labels):
                continue
            with failures.collect():
                made = portable_object(target.manifest)
                if dry_run != "client":
                    made = await api.resource(target.kind).create(
                        made, field_manager=manager, declarative=saves_config(), dry_run=dry_run == "server"
                    )
                results.show(made, "created")
        results.close()
        return failures.code

    raise SystemExit(session.run(ctx, namespace, work))


NAME = click.argument("name", metavar="NAME")
WORDS = click.argument("words", nargs=-1, metavar="[-- COMMAND [ARGUMENT]...]")
LITERALS = click.option(
    "--from-literal",
    "literals",
    multiple=True,
    metavar="KEY=VALUE",
    help="Key and literal value of an entry; can be repeated.",
)
FILES = click.option(
    "--from-file",
    "files",
    multiple=True,
    metavar="[KEY=]PATH",
    help="File whose content becomes an entry; each file of a directory becomes one. Can be repeated.",
)
ENV_FILES = click.option(
    "--from-env-file",
    "env_files",
    multiple=True,
    metavar="PATH",
    help="File with lines of the form KEY=VALUE, each of which becomes an entry; can be repeated.",
)
APPEND_HASH = click.option("--append-hash", is_flag=True, help="Append a hash of the content to the name.")


def _several(name: str, help: str, metavar: str = "NAME", key: str = "") -> Callable[[F], F]:
    return click.option(name, *([key] if key else []), multiple=True, metavar=metavar, help=help)


def _text(name: str, help: str, metavar: str = "NAME", key: str = "") -> Callable[[F], F]:
    return click.option(name, *([key] if key else []), default="", metavar=metavar, help=help)


# --- workloads ------------------------------------------------------------------------------------------------------


@create_command(
    command,
    "deployment",
    "deploy",
    examples="""\
  steer create deployment web --image shop/web:1 --replicas 3 --port 80
  steer create deployment shell --image busybox -- sleep infinity
""",
)
@NAME
@_several("--image", "Image to run; can be repeated for several containers.", "IMAGE", "images")
@click.option(
    "-r", "--replicas", type=click.IntRange(0), default=1, metavar="N", show_default=True, help="Number of replicas."
)
@click.option("--port", type=click.IntRange(1, 65535), metavar="N", help="Port that the first container exposes.")
@WORDS
def deployment(name: str, images: tuple[str, ...], replicas: int, port: int | None, words: tuple[str, ...]) -> Data:
    """Create a Deployment."""
    return workloads.deployment(name, images, replicas, port, words)


@click.command("job", cls=Command, help="Create a Job. It runs an image, or the template of a CronJob.")
@NAME
@_text("--image", "Image to run.", "IMAGE")
@_text("--from", "CronJob whose template to use.", "cronjob/NAME", "source")
@create_options
@WORDS
@click.pass_context
def job(ctx: click.Context, /, name: str, image: str, source: str, words: tuple[str, ...], **_: object) -> None:
    """Create a Job from an image or a CronJob."""
    if bool(image) == bool(source):
        raise CommandError("specify either --image IMAGE or --from cronjob/NAME", USAGE)
    if source and words:
        raise CommandError("--from cannot be combined with a command", USAGE)
    create_object(ctx, _job_of(ctx, name, source) if source else workloads.job(name, image, words))


job.epilog = """\b
Examples:
  steer create job once --image busybox -- date
  steer create job backup-now --from cronjob/backup
"""
command.add_command(job)
command.add_command(create_backup.backup)
command.add_command(create_backup.restore)


def _job_of(ctx: click.Context, name: str, source: str) -> Data:
    from steersman.messages import codec

    target = session.parse_one_name([source] if "/" in source else ["cronjob", source])
    if target.kind.kind != "CronJob":
        raise CommandError(f"--from {source}: not a CronJob", USAGE)

    async def work(api: Api) -> Any:
        return await api.cronjobs.get(target.name or "", namespace=api.namespace)

    found = session.run(ctx, explicit_value(ctx, "namespace"), work)
    return workloads.job_of(name, codec.encode_object(found), found.metadata.uid)


@create_command(
    command, "cronjob", "cj", examples='  steer create cronjob hourly --image busybox --schedule "0 * * * *" -- date\n'
)
@NAME
@_text("--image", "Image to run.", "IMAGE")
@_text("--schedule", "Schedule in cron format.", "MINUTE HOUR DAY MONTH WEEKDAY")
@click.option(
    "--restart", type=click.Choice(["OnFailure", "Never"]), default="OnFailure", help="Restart policy of the container."
)
@WORDS
def cronjob(name: str, image: str, schedule: str, restart: str, words: tuple[str, ...]) -> Data:
    """Create a CronJob."""
    if not schedule:
        raise CommandError('--schedule is required, as in --schedule "0 * * * *"', USAGE)
    return workloads.cron_job(name, image, schedule, words, restart)


# --- configuration --------------------------------------------------------------------------------------------------


@create_command(
    command,
    "configmap",
    "cm",
    examples="""\
  steer create configmap site --from-literal color=blue --from-file index.html
  steer create configmap site --from-file pages/
  steer create configmap env --from-env-file app.env
""",
)
@NAME
@LITERALS
@FILES
@ENV_FILES
@APPEND_HASH
def configmap(
    name: str, literals: tuple[str, ...], files: tuple[str, ...], env_files: tuple[str, ...], append_hash: bool
) -> Data:
    """Create a ConfigMap from literals and files."""
    return _named(configuration.config_map(name, entries(literals, files, env_files)), append_hash)


def _named(data: Data, append_hash: bool) -> Data:
    return configuration.with_hash(data) if append_hash else data


@command.group(
    cls=Group,
    name="secret",
    epilog="""\b
Examples:
  steer create secret generic db --from-literal password=...
  steer create secret tls shop --cert shop.crt --key shop.key
""",
)
def secret() -> None:
    """Create a Secret: generic, tls or docker-registry."""


@create_command(
    secret,
    "generic",
    examples="""\
  steer create secret generic db --from-literal user=shop --from-file password=pw.txt
""",
)
@NAME
@LITERALS
@FILES
@ENV_FILES
@_text("--type", "Type of the Secret (default: Opaque).", "TYPE")
@APPEND_HASH
def generic(
    name: str,
    literals: tuple[str, ...],
    files: tuple[str, ...],
    env_files: tuple[str, ...],
    type: str,
    append_hash: bool,
) -> Data:
    """Create a Secret from literals and files."""
    return _named(configuration.secret(name, entries(literals, files, env_files), type), append_hash)


@create_command(secret, "tls", examples="  steer create secret tls shop --cert shop.crt --key shop.key\n")
@NAME
@click.option("--cert", required=True, metavar="FILE", help="PEM file with the certificate.")
@click.option("--key", required=True, metavar="FILE", help="PEM file with its private key.")
@APPEND_HASH
def tls(name: str, cert: str, key: str, append_hash: bool) -> Data:
    """Create a TLS Secret. The key must match the certificate."""
    return _named(configuration.tls_secret(name, read(cert, "--cert"), read(key, "--key")), append_hash)


@create_command(
    secret,
    "docker-registry",
    examples="""\
  steer create secret docker-registry pull --docker-server r.example --docker-username me --docker-password ...
""",
)
@NAME
@click.option(
    "--docker-server",
    default="https://index.docker.io/v1/",
    show_default=True,
    metavar="HOST",
    help="Address of the registry.",
)
@click.option("--docker-username", default="", metavar="NAME", help="Username for the registry.")
@click.option("--docker-password", default="", metavar="PASSWORD", help="Password for the registry.")
@_text("--docker-email", "Email address for the registry.", "ADDRESS")
@_text("--from-file", "Docker's config.json, in place of the other flags.", "[.dockerconfigjson=]PATH", "file")
@APPEND_HASH
def docker_registry(
    name: str,
    docker_server: str,
    docker_username: str,
    docker_password: str,
    docker_email: str,
    file: str,
    append_hash: bool,
) -> Data:
    """Create a Secret with the credentials of an image registry."""
    if file and not (docker_username or docker_password):
        content = read(file.removeprefix(".dockerconfigjson="), "--from-file")
        made = configuration.secret(name, {".dockerconfigjson": content}, "kubernetes.io/dockerconfigjson")
    elif docker_username and docker_password and not file:
        made = configuration.registry_secret(name, docker_server, docker_username, docker_password, docker_email)
    else:
        raise CommandError("specify either --docker-username and --docker-password, or --from-file", USAGE)
    return _named(made, append_hash)


# --- networking -----------------------------------------------------------------------------------------------------


@command.group(
    cls=Group,
    name="service",
    epilog="""\b
Examples:
  steer create service clusterip web --tcp 80:8080
  steer create service nodeport web --tcp 80:8080 --node-port 30080
""",
)
def service() -> None:
    """Create a Service. It selects pods by the label app=NAME."""


command.add_command(
    Group("svc", commands=service.commands, hidden=True, help=service.help, epilog=service.epilog), "svc"
)
TCP = _several("--tcp", "Port of the Service, and target port if it differs; can be repeated.", "PORT[:TARGET]")


@create_command(service, "clusterip", examples="  steer create service clusterip web --tcp 80:8080\n")
@NAME
@TCP
@_text("--clusterip", "Cluster IP; None creates a headless Service.", "ADDRESS")
def clusterip(name: str, tcp: tuple[str, ...], clusterip: str) -> Data:
    """Create a Service of type ClusterIP."""
    return networking.service(name, "ClusterIP", tcp, cluster_ip=clusterip)


@create_command(service, "nodeport", examples="  steer create service nodeport web --tcp 80:8080 --node-port 30080\n")
@NAME
@TCP
@click.option("--node-port", type=int, default=0, metavar="N", help="Port to open on every node.")
def nodeport(name: str, tcp: tuple[str, ...], node_port: int) -> Data:
    """Create a Service of type NodePort."""
    return networking.service(name, "NodePort", tcp, node_port=node_port)


@create_command(service, "loadbalancer", examples="  steer create service loadbalancer web --tcp 80:8080\n")
@NAME
@TCP
def loadbalancer(name: str, tcp: tuple[str, ...]) -> Data:
    """Create a Service of type LoadBalancer."""
    return networking.service(name, "LoadBalancer", tcp)


@create_command(service, "externalname", examples="  steer create service externalname db --external-name db.example\n")
@NAME
@click.option("--external-name", required=True, metavar="HOST", help="Host name that the Service resolves to.")
@TCP
def externalname(name: str, external_name: str, tcp: tuple[str, ...]) -> Data:
    """Create a Service of type ExternalName, an alias for an external host."""
    return networking.service(name, "ExternalName", tcp, external_name=external_name)


@create_command(
    command,
    "ingress",
    "ing",
    examples="""\
  steer create ingress shop --rule "shop.example/*=web:80"
  steer create ingress shop --rule "shop.example/cart*=cart:80,tls=shop-cert" --class nginx
""",
)
@NAME
@_several("--rule", "Routing rule; can be repeated.", "HOST/PATH=SERVICE:PORT[,tls[=SECRET]]", "rules")
@_text("--default-backend", "Backend for requests that match no rule.", "SERVICE:PORT")
@_text("--class", "IngressClass to use.", "NAME", "class_name")
@_several("--annotation", "Annotation; can be repeated.", "KEY=VALUE", "annotations")
def ingress(
    name: str, rules: tuple[str, ...], default_backend: str, class_name: str, annotations: tuple[str, ...]
) -> Data:
    """Create an Ingress. A path that ends in * matches by prefix, any other path exactly."""
    from steer.generators import pair

    notes = dict(pair(word, "--annotation") for word in annotations)
    return networking.ingress(name, rules, default_backend, class_name, notes)


# --- access ---------------------------------------------------------------------------------------------------------


@create_command(command, "serviceaccount", "sa", examples="  steer create serviceaccount builder\n")
@NAME
def serviceaccount(name: str) -> Data:
    """Create a ServiceAccount."""
    return access.service_account(name)


VERBS = _several("--verb", "Allowed verbs.", "VERB,...", "verbs")
RESOURCES = _several("--resource", "Resources that the rule applies to.", "KIND[/SUBRESOURCE],...", "resources")
RESOURCE_NAMES = _several("--resource-name", "Restrict the rule to objects with these names.", "NAME,...", "names")


@create_command(
    command,
    "role",
    examples="""\
  steer create role reader --verb get,list,watch --resource pods,deployments.apps
  steer create role one --verb get --resource configmaps --resource-name site
""",
)
@NAME
@VERBS
@RESOURCES
@RESOURCE_NAMES
def role(name: str, verbs: tuple[str, ...], resources: tuple[str, ...], names: tuple[str, ...]) -> Data:
    """Create a Role. It grants permissions in one namespace."""
    return access.role(name, access.rules(verbs, resources, names))


@create_command(
    command,
    "clusterrole",
    examples="""\
  steer create clusterrole reader --verb get,list,watch --resource pods,nodes
  steer create clusterrole metrics --verb get --non-resource-url /metrics
  steer create clusterrole all-readers --aggregation-rule reads=yes
""",
)
@NAME
@VERBS
@RESOURCES
@RESOURCE_NAMES
@_several("--non-resource-url", "Paths that the rule applies to, such as /metrics.", "PATH,...", "urls")
@_several(
    "--aggregation-rule", "Combine the rules of all ClusterRoles with these labels.", "KEY=VALUE,...", "aggregation"
)
def clusterrole(
    name: str,
    verbs: tuple[str, ...],
    resources: tuple[str, ...],
    names: tuple[str, ...],
    urls: tuple[str, ...],
    aggregation: tuple[str, ...],
) -> Data:
    """Create a ClusterRole. It grants permissions in all namespaces or on cluster-scoped objects."""
    if aggregation:
        if verbs or resources or names or urls:
            raise CommandError(
                "--aggregation-rule cannot be combined with --verb, --resource, --resource-name or --non-resource-url",
                USAGE,
            )
        return access.cluster_role(name, [], aggregation)
    return access.cluster_role(name, access.rules(verbs, resources, names, urls))


USERS = _several("--user", "Users to grant the role to.", "NAME,...", "users")
GROUPS = _several("--group", "Groups to grant the role to.", "NAME,...", "groups")
ACCOUNTS = _several("--serviceaccount", "Service accounts to grant the role to.", "NAMESPACE:NAME,...", "accounts")
CLUSTER_ROLE = _text("--clusterrole", "ClusterRole to grant.", "NAME", "cluster_role")


@create_command(
    command,
    "rolebinding",
    examples="""\
  steer create rolebinding readers --role reader --user ann --group testers
  steer create rolebinding builder --clusterrole edit --serviceaccount default:builder
""",
)
@NAME
@_text("--role", "Role to grant.", "NAME")
@CLUSTER_ROLE
@USERS
@GROUPS
@ACCOUNTS
def rolebinding(
    name: str,
    role: str,
    cluster_role: str,
    users: tuple[str, ...],
    groups: tuple[str, ...],
    accounts: tuple[str, ...],
) -> Data:
    """Create a RoleBinding. It grants a Role or ClusterRole in one namespace."""
    return access.binding(
        "RoleBinding", name, role=role, cluster_role=cluster_role, users=users, groups=groups, accounts=accounts
    )


@create_command(
    command,
    "clusterrolebinding",
    examples="  steer create clusterrolebinding admins --clusterrole cluster-admin --group admins\n",
)
@NAME
@CLUSTER_ROLE
@USERS
@GROUPS
@ACCOUNTS
def clusterrolebinding(
    name: str, cluster_role: str, users: tuple[str, ...], groups: tuple[str, ...], accounts: tuple[str, ...]
) -> Data:
    """Create a ClusterRoleBinding. It grants a ClusterRole in all namespaces."""
    return access.binding(
        "ClusterRoleBinding", name, cluster_role=cluster_role, users=users, groups=groups, accounts=accounts
    )


@command.command(
    "token",
    cls=Command,
    epilog="""\b
Examples:
  steer create token builder
  steer create token builder --duration 1h --audience vault
  steer create token builder --bound-object-kind Pod --bound-object-name build-7
""",
)
@NAME
@_several("--audience", "Intended audience; can be repeated.", "NAME", "audiences")
@click.option(
    "--duration", type=DURATION, metavar="DURATION", help="Requested lifetime of the token; the server may shorten it."
)
@click.option(
    "--bound-object-kind",
    type=click.Choice(["Pod", "Secret", "Node"]),
    help="Kind of an object to bind the token to; deleting it invalidates the token.",
)
@_text("--bound-object-name", "Name of the object to bind the token to.")
@_text("--bound-object-uid", "UID of the object to bind the token to.", "UID")
@session.namespace_option
@result_option
@click.pass_context
def token(
    ctx: click.Context,
    name: str,
    audiences: tuple[str, ...],
    duration: float | None,
    bound_object_kind: str | None,
    bound_object_name: str,
    bound_object_uid: str,
    namespace: str | None,
    fmt: str | None,
) -> None:
    """Request a service account token. It is printed, with -o as a whole TokenRequest, and not stored."""
    from steersman.authentication.v1.token_request_pb2 import TokenRequest
    from steersman.core.v1.service_account_pb2 import ServiceAccountTokenRequest
    from steersman.messages import codec

    if bool(bound_object_kind) != bool(bound_object_name):
        raise CommandError("--bound-object-kind and --bound-object-name must be used together", USAGE)
    request = ServiceAccountTokenRequest(name=name)
    request.request.spec.audiences.extend(audiences)
    if duration is not None:
        request.request.spec.expiration_seconds = int(duration)
    if bound_object_kind:
        bound = request.request.spec.bound_object_ref
        bound.kind, bound.name, bound.uid = bound_object_kind, bound_object_name, bound_object_uid
        bound.api_version = "v1"

    async def work(api: Api) -> Any:
        request.namespace = api.namespace
        method = api.channel.unary_unary(
            "/steersman.core.v1.ServiceAccounts/CreateToken",
            request_serializer=ServiceAccountTokenRequest.SerializeToString,
            response_deserializer=TokenRequest.FromString,
        )
        return await api.unary(method, request)

    answer: Any = session.run(ctx, explicit_value(ctx, "namespace"), work)
    if fmt is None:
        click.echo(answer.status.token)
        return
    print_data({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", **codec.encode(answer)}, fmt)


# --- policies -------------------------------------------------------------------------------------------------------


@create_command(command, "namespace", "ns", examples="  steer create namespace shop\n")
@NAME
def namespace(name: str) -> Data:
    """Create a Namespace."""
    return policies.namespace(name)


@create_command(
    command,
    "quota",
    "resourcequota",
    examples="  steer create quota small --hard cpu=2,memory=4Gi,pods=10 --scopes NotTerminating\n",
)
@NAME
@_several("--hard", "Hard limits.", "RESOURCE=AMOUNT,...")
@_several("--scopes", "Scopes that select the pods to count.", "SCOPE,...")
def quota(name: str, hard: tuple[str, ...], scopes: tuple[str, ...]) -> Data:
    """Create a ResourceQuota. It limits the resources of a namespace."""
    return policies.quota(name, hard, scopes)


@create_command(
    command,
    "poddisruptionbudget",
    "pdb",
    examples="""\
  steer create poddisruptionbudget web --selector app=web --min-available 2
  steer create pdb web --selector app=web --max-unavailable 25%
""",
)
@NAME
@click.option("-l", "--selector", default="", metavar="SELECTOR", help="Label selector of the pods.")
@_text("--min-available", "Minimum number or percentage of pods that must stay available.", "N|N%")
@_text("--max-unavailable", "Maximum number or percentage of pods that may be unavailable.", "N|N%")
def poddisruptionbudget(name: str, selector: str, min_available: str, max_unavailable: str) -> Data:
    """Create a PodDisruptionBudget. It limits voluntary disruptions such as drains."""
    return policies.budget(name, selector, min_available, max_unavailable)


@create_command(
    command,
    "priorityclass",
    "pc",
    examples='  steer create priorityclass high --value 1000 --description "revenue-critical services"\n',
)
@NAME
@click.option("--value", type=int, required=True, metavar="N", help="Priority of the pods; higher is more important.")
@click.option("--global-default", is_flag=True, help="Use for pods without a priorityClassName.")
@_text("--description", "Description.", "TEXT")
@click.option(
    "--preemption-policy",
    type=click.Choice(["PreemptLowerPriority", "Never"]),
    default="PreemptLowerPriority",
    help="Whether pods of this class may preempt pods of lower priority.",
)
def priorityclass(name: str, value: int, global_default: bool, description: str, preemption_policy: str) -> Data:
    """Create a PriorityClass."""
    return policies.priority_class(
        name, value, is_default=global_default, description=description, preemption=preemption_policy
    )
