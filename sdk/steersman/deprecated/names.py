"""The names of earlier releases, and what stands for them today.

A name is written "module:Name" or "module:Class.member". `tools/compat` reads these tables too. All entries but `MOVED`
are from release 0.1.0.
"""

_CLIENT = "steersman.deprecated.client"
_CONTROLLERS = "steersman.deprecated.controllers"

# An old module has the names of the new one, and those that the other tables give it.
MODULES = {
    "steersman.election": "steersman.controller.leader_election",
    "steersman.finalizers": "steersman.controller.finalizers",
    "steersman.informer": "steersman.controller.informer",
    "steersman.reconcile": "steersman.controller.controller",
    "steersman.recorder": "steersman.controller.event_recorder",
    "steersman.reviews": "steersman.auth_reviews",
    "steersman.runtime": "steersman.controller.manager",
    "steersman.streams.copying": "steersman.streams.file_copy",
    "steersman.testing.hollow": "steersman.testing.fake_node",
    "steersman.testing.place": "steersman.testing.environment",
    "steersman.testing.plane": "steersman.testing.control_plane",
    "steersman.testing.virtual": "steersman.testing.virtual_time",
    "steersman.workqueue": "steersman.controller.workqueue",
    "scheduler.pod": "scheduler.model.pod",
    "scheduler.reasons": "scheduler.model.reasons",
    "scheduler.requests": "scheduler.model.resource_requests",
    "scheduler.terms": "scheduler.model.affinity_terms",
    "scheduler.volumes": "scheduler.model.volumes",
}

# Internal modules of release 0.1.1. A package stands for its other modules too.
MOVED = {
    **{
        f"steersman{old}.{name}": f"{new}.{name}"
        for old, new, modules in (
            ("", "component_base", "node_channels"),
            ("", "component_base.certificates", "pod_identity renewal"),
            ("", "steersman._base", "log retry transport"),
            ("", "steersman._client", "arguments namespaces object_list outage versions xds"),
            ("", "steersman.messages", "descriptors"),
            ("", "steersman.rules", "cel patterns selectors"),
            ("", "steersman.server", "pki"),
            (".manifests", "steersman._yaml", "text"),
            (".manifests", "steersman.messages", "codec older_versions"),
            (".rules", "steersman.rules.nodes", "heartbeats reserved_names round_trips"),
            (".rules", "steersman.rules.pods", "node_affinity pod_resources pod_security qos static_pods"),
            (".rules", "steersman.rules.services", "endpoints ip_families"),
            (".rules", "steersman.rules.volumes", "csi_volumes persistent_volumes"),
            (".rules", "steersman.rules.workloads", "autoscaling int_or_string revisions"),
            (".rules.custom_resources", "steersman._crd_descriptors", "proto_file service_names"),
            (".server", "component_base", "apiserver_addresses metrics mounts"),
            (".server", "component_base.certificates", "certificate_manager certificate_requests"),
        )
        for name in modules.split()
    },
    "steersman.rules.custom_resources": "steersman.rules.crd_schema",
    "steersman.rules.custom_resources.definition": "steersman.rules.validation.custom_resource_definition",
}

# A warning must not recommend an internal module. By today's module: the public one that does its job for users. The
# other modules of `MOVED` are parts of the services, and their warnings say that they are internal.
PUBLIC_FORMS = {
    "steersman._base.log": "logging",
    "steersman._base.transport": "steersman.client",
    "steersman._client.arguments": "steersman.resource",
    "steersman._client.namespaces": "steersman.client",
    "steersman._client.object_list": "steersman.resource",
    "steersman._client.outage": "steersman.client",
    "steersman._client.versions": "steersman.meta.v1",
    "steersman._crd_descriptors.proto_file": "steersman.custom_resources.proto",
    "steersman._crd_descriptors.service_names": "steersman.custom_resources.discovery",
    "steersman._yaml.text": "steersman.manifests.files",
    "steersman.messages.codec": "steersman.manifests.files",
    "steersman.messages.descriptors": "steersman.kinds",
    "steersman.messages.older_versions": "steersman.manifests.files",
    "steersman.rules.pods.node_affinity": "steersman.rules.pods.node_affinity",
    "steersman.testing.control_plane": "steersman.testing",
    "steersman.testing.environment": "steersman.testing",
    "steersman.testing.fake_node": "steersman.testing",
    "steersman.testing.virtual_time": "steersman.testing",
}

# The same object or member under another name.
RENAMED = {
    "steersman.client:WARNING_KEY": "steersman.errors:WARNING_KEY",
    "steersman.client:Api.events_events": "events_v1",
    "steersman.client:Api.patient": "wait_for_server",
    "steersman.controller.finalizers:is_going": "steersman:is_terminating",
    "steersman.pods:PodClient.forward": "port_forward",
    "steersman.pods:PodClient.join": "attach",
    "steersman.pods:PodClient.run": "exec",
    "steersman.pods:PodClient.start": "exec_stream",
    "steersman.reconcile:Metrics": "steersman.controller.controller:ReconcileMetrics",
    "steersman.recorder:Recorder": "steersman.controller.event_recorder:EventRecorder",
    "steersman.resource:ResourceClient.list_at": "list_with_revision",
    "steersman.sync:Api.events_events": "events_v1",
    "steersman.sync:Api.patient": "wait_for_server",
    "steersman.sync:PodClient.forward": "port_forward",
    "steersman.sync:PodClient.join": "attach",
    "steersman.sync:PodClient.run": "exec",
    "steersman.sync:PodClient.start": "exec_stream",
    "steersman.sync:ResourceClient.list_at": "list_with_revision",
    "steersman.testing:HollowNode": "steersman.testing:FakeNode",
    "steersman.testing:Place": "steersman.testing:Environment",
    "steersman.testing.hollow:HollowNode": "steersman.testing:FakeNode",
    "steersman.testing.place:Place": "steersman.testing:Environment",
    "scheduler.columns.cluster:Cluster.journal": "history",
    "scheduler.columns.labels:add_up": "scheduler.columns.labels:sum_by_code",
    "scheduler.columns.taints:Taint": "scheduler.columns.taints:NodeTaint",
    "scheduler.model.affinity_terms:Term.choice": "pod_selector",
    "scheduler.model.pod:Spread.choice": "pod_selector",
    "scheduler.model.pod:Template.demand": "request",
    "scheduler.model.pod:Template.gang": "pod_group",
    "scheduler.model.pod:Template.kept": "without_volumes",
    "scheduler.model.pod:Template.tolerances": "tolerations",
    "scheduler.plugins.plugin:POD_CAME": "scheduler.plugins.plugin:POD_ADDED",
    "scheduler.plugins.plugin:POD_LEFT": "scheduler.plugins.plugin:POD_REMOVED",
    "scheduler.plugins.plugin:Plugin.candidates": "prefilter_rows",
    "scheduler.plugins.plugin:Plugin.helped_by": "requeue_on",
    "scheduler.pod:Gang": "scheduler.model.pod:PodGroup",
    "scheduler.pod:Tolerance": "scheduler.model.pod:Toleration",
    "scheduler.pod:gang_of": "scheduler.model.pod:pod_group_of",
    "scheduler.pod:tolerance": "scheduler.model.pod:toleration",
    "scheduler.requests:Demand": "scheduler.model.resource_requests:ResourceRequest",
    "scheduler.requests:counts_unasked": "scheduler.model.resource_requests:is_scored_by_default",
    "scheduler.requests:demand_of": "scheduler.model.resource_requests:resource_request_of",
    "scheduler.terms:AllOf": "scheduler.model.affinity_terms:AllSelectors",
    "scheduler.terms:NodeTerm": "steersman.rules.pods.node_affinity:NodeTerm",
    "scheduler.terms:PodChoice": "scheduler.model.affinity_terms:PodSelector",
}

# Users subclass these classes. A member that a subclass defines under its old name counts for the new one.
SUBCLASSED = {"scheduler.plugins.plugin:Plugin"}

# Names whose arguments or behaviour differ from today's: the code that keeps them, and today's form.
ADAPTERS = {
    "steersman:Runtime": (f"{_CONTROLLERS}:Runtime", "steersman.Manager"),
    "steersman:connect_to": (f"{_CLIENT}:connect_to", "steersman.connect"),
    "steersman.client:connect_to": (f"{_CLIENT}:connect_to", "steersman.connect"),
    "steersman.election:Election": (f"{_CONTROLLERS}:Election", "steersman.controller.leader_election.LeaderElector"),
    "steersman.election:Terms": (f"{_CONTROLLERS}:Terms", "steersman.LeaderElection"),
    "steersman.pods:PodClient.bind_many": (f"{_CLIENT}:bind_many", "api.pods.rpc.bind_many"),
    "steersman.runtime:Reconcile": ("steersman.controller.reconciler:OfKey", "a function of the object or of its Key"),
    "steersman.runtime:Runtime": (f"{_CONTROLLERS}:Runtime", "steersman.Manager"),
    "steersman.runtime:Setup": (f"{_CONTROLLERS}:Setup", "Callable[[steersman.Manager], None]"),
    "steersman.runtime:main": (f"{_CONTROLLERS}:main", "steersman.run_controller"),
    "steersman.runtime:run_until": (f"{_CONTROLLERS}:run_until", "steersman.controller.program.run_until"),
    "steersman.sync:PodClient.bind_many": (f"{_CLIENT}:sync_bind_many", "api.pods.bindings"),
    "steersman.sync:connect_to": (f"{_CLIENT}:sync_connect_to", "steersman.sync.connect"),
    "steersman.until:gone": ("steersman.deprecated.until:gone", "steersman.until.deleted"),
    "scheduler.model.pod:Toleration.tolerates": (
        "steersman.deprecated.plugins:tolerates",
        "steersman.rules.tolerations.tolerates",
    ),
}

# Functions that had other arguments: how `classes.py` recognizes the old call, the code that takes it, and the warning.
CALLS = {
    "steersman.client:connect": ("path", f"{_CLIENT}:connect", "connect(path=) is deprecated; use connect(source=)"),
    "steersman.sync:connect": ("path", f"{_CLIENT}:sync_connect", "connect(path=) is deprecated; use connect(source=)"),
    **{
        f"{module}:PodClient.{method}": (
            kind,
            f"{_CLIENT}:{prefix}{method}",
            f"pods.{method} with {kind} is deprecated; use api.pods.rpc.{method} of the asynchronous client",
        )
        for module, prefix in (("steersman.pods", ""), ("steersman.sync", "sync_"))
        for method, kind in (
            ("attach", "requests"),
            ("exec", "requests"),
            ("logs", "a PodLogsRequest"),
            ("port_forward", "requests"),
        )
    },
    "steersman.testing:FakeNode.__init__": (
        "no identity",
        "steersman.deprecated.testing:init_fake_node",
        "a fake node without an identity is deprecated; use ControlPlane.node",
    ),
}

# By program, the old flags with today's.
FLAGS = {"python -m nodeagent": {"--pressure-thresholds": "--eviction-hard"}}
