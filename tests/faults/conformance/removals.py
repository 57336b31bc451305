"""Behaviours to take out of the control plane, each with the conformance tests that must then fail."""

from __future__ import annotations

import copy
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import reduce

from controllers.deployment import plan as deployment_plan

HANDLERS = "apiserver.rpc.resources:ResourceHandlers"
ADMISSION = "apiserver.admission"


@dataclass(frozen=True)
class Removal:
    """A behaviour that is missing.

    Attributes:
        name: the fault.
        target: "module:attribute" of a function, a method, or an entry of a dictionary.
        broken: returns its replacement, given the original.
        tests: by module, without "test_" in either name.
    """

    name: str
    target: str
    broken: Callable[[Callable], Callable]
    tests: dict[str, str]


def returning(value):
    return lambda _original: lambda *_, **__: value


def skipped(_original):
    async def nothing(*_, **__) -> None:
        pass

    return nothing


def with_field(path: str, value=None, position: int = 0):
    """Give the function a copy of one of its arguments in which a field has another value; None clears it."""
    *parents, name = path.split(".")

    def broken(original):
        def call(*arguments, **options):
            changed = copy.deepcopy(arguments[position])
            holder = reduce(getattr, parents, changed)
            holder.ClearField(name) if value is None else setattr(holder, name, value)
            return original(*arguments[:position], changed, *arguments[position + 1 :], **options)

        return call

    return broken


def ignoring_patches(subresource: str):
    def broken(original):
        def call(self, user, request, context):
            if request.subresource == subresource and user.name == "admin":
                request.patch = b"[]" if request.patch.startswith(b"[") else b"{}"
            return original(self, user, request, context)

        return call

    return broken


def dry_updates(original):
    def call(self, user, request, context):
        request.options.dry_run = user.name == "admin"
        return original(self, user, request, context)

    return call


def without_controller(name: str, **tests: str) -> Removal:
    return Removal(f"no {name} controller", f"controllers.bootstrap:CONTROLLERS.{name}", returning(None), tests)


def removal(name: str, target: str, broken, **tests: str) -> Removal:
    return Removal(name, target, broken, tests)


def _reversed_surplus(original):
    def call(self):
        self._surplus.reverse()
        return original(self)

    return call


def _without_affected_pods(original):
    return lambda *arguments: replace(original(*arguments), replace=[])


REMOVALS = [
    removal(
        "patches of the status are ignored",
        f"{HANDLERS}.patch",
        ignoring_patches("status"),
        stateful_sets="the_status",
        deployments="the_status",
        daemon_sets="the_status",
        replicated_pods="the_status_of_a_replica_set",
        services="the_status_is_read_patched_and_updated",
        namespaces="the_status",
        disruption_budgets="the_status_is_written_by_clients",
        api_operations="ingresses",
    ),
    removal(
        "patches of the scale are ignored", f"{HANDLERS}.patch", ignoring_patches("scale"), deployments="the_scale"
    ),
    removal(
        "patches are ignored",
        f"{HANDLERS}.patch",
        ignoring_patches(""),
        custom_resources="watches_see_their_custom_objects_come_change_and_go",
        field_validation="unknown_and_duplicate_fields_are_refused",
        stored_objects="the_life_of_a_secret immutable_objects_only_change_their_metadata",
        webhooks="changed_rules_are_in_effect",
    ),
    removal(
        "updates are not stored",
        f"{HANDLERS}.update",
        dry_updates,
        resource_quotas="hard_limits_change",
        stored_objects="the_life_of_a_config_map",
        service_accounts="an_account_is_updated",
        persistent_volumes="a_volume_and_a_claim_are_bound_and_deleted",
    ),
    removal(
        "DeleteCollection ignores its selector",
        f"{HANDLERS}.delete_collection",
        with_field("label_selector", position=2),
        disruption_budgets="a_collection",
        stored_objects="the_life_of_a_lease",
    ),
    removal(
        "watches ignore their label selector",
        f"{HANDLERS}.watch",
        with_field("label_selector", position=2),
        watches_and_lists="watchers_see_the_events_of_their_selector "
        "an_object_that_leaves_the_selector_is_deleted_for_its_watchers",
    ),
    removal(
        "watches ignore their field selector",
        f"{HANDLERS}.watch",
        with_field("field_selector", position=2),
        custom_resources="custom_objects_are_listed_and_watched_by_fields",
    ),
    removal(
        "Recreate rolls",
        "controllers.deployment.plan:_recreate",
        lambda _: deployment_plan._roll,
        deployments="recreation_runs_no_two_versions_together",
    ),
    removal(
        "RollingUpdate recreates",
        "controllers.deployment.plan:_roll",
        lambda _: deployment_plan._recreate,
        deployments="a_rolling_update_keeps_pods_available a_new_template_supersedes_a_running_rollout",
    ),
    removal(
        "old ReplicaSets stay",
        "controllers.deployment.plan:_clean_up",
        returning([]),
        deployments="old_replica_sets_are_deleted",
    ),
    removal(
        "scaling is not proportional",
        "controllers.deployment.plan:_is_scaling",
        returning(False),
        deployments="scaling_during_a_rollout_is_proportional",
    ),
    removal(
        "StatefulSets delete the lowest ordinal first",
        "controllers.stateful_set.plan:_Planner.scale_down",
        _reversed_surplus,
        stateful_sets="ordered_sets_scale_one_by_one_and_halt",
    ),
    removal(
        "StatefulSets are always ordered",
        "controllers.stateful_set.plan:plan",
        with_field("spec.pod_management_policy", "OrderedReady"),
        stateful_sets="parallel_sets_scale_with_unready_pods",
    ),
    removal(
        "StatefulSets ignore their partition",
        "controllers.stateful_set.plan:plan",
        with_field("spec.update_strategy.rolling_update.partition"),
        stateful_sets="a_partition_is_kept_when_pods_die",
    ),
    removal(
        "StatefulSets replace all pods at once",
        "controllers.stateful_set.plan:plan",
        with_field("spec.update_strategy.rolling_update.max_unavailable.int_val", 9),
        stateful_sets="an_update_and_its_rollback",
    ),
    removal(
        "DaemonSets replace all pods at once",
        "controllers.daemon_set.plan:_Planner.roll",
        lambda original: lambda self, nodes, _: original(self, nodes, len(nodes)),
        daemon_sets="a_rolling_update a_rollback_leaves_right_pods_alone",
    ),
    removal(
        "DaemonSets keep failed pods",
        "controllers.daemon_set.plan:plan",
        _without_affected_pods,
        daemon_sets="a_failed_pod_is_replaced",
    ),
    removal(
        "CronJobs ignore their concurrency policy",
        "controllers.cron_job.plan:plan",
        with_field("spec.concurrency_policy", "Allow"),
        cron_jobs="one_job_at_a_time a_replaced_job",
    ),
    removal(
        "CronJobs cannot be suspended",
        "controllers.cron_job.plan:plan",
        with_field("spec.suspend"),
        cron_jobs="a_suspended_cron_job",
    ),
    removal(
        "Jobs ignore their success policy",
        "controllers.job.outcome:_meets",
        returning(False),
        jobs="a_success_policy_for_all_indexes a_success_policy_with_a_count",
    ),
    removal(
        "Jobs ignore exit codes",
        "controllers.job.failure_policy:_exit_code",
        returning(""),
        jobs="an_exit_code_that_fails_the_index",
    ),
    without_controller(
        "garbage-collector", garbage_collector="pods_are_deleted_after_their_owner a_circle_of_owners_is_deleted"
    ),
    without_controller("namespace", namespaces="pods_are_deleted_with_their_namespace"),
    without_controller("endpointslice-mirroring", endpoints="custom_endpoints_are_mirrored"),
    without_controller(
        "endpointslice", services="each_port_has_its_endpoints endpoints_of_new_services_appear_at_once"
    ),
    without_controller("disruption", disruption_budgets="the_controller_writes_the_status"),
    without_controller("resourcequota", resource_quotas="the_status_is_filled"),
    without_controller("node-lifecycle", scheduling="a_pod_stays_if_the_taint_goes_in_time"),
    removal(
        "quotas refuse nothing",
        f"{ADMISSION}.limits.resource_quota:QuotaCharge._check",
        returning(None),
        resource_quotas="services_are_counted the_requests_of_pods_are_counted",
    ),
    removal(
        "LimitRanges have no effect",
        f"{ADMISSION}.limits.limit_ranger:LimitRanger.admit",
        skipped,
        scheduling="a_limit_range_sets_defaults_and_limits",
    ),
    removal(
        "validating webhooks are not called",
        f"{ADMISSION}.webhooks.dispatcher:ValidatingWebhooks.admit",
        skipped,
        webhooks="writes_are_denied a_webhook_that_cannot_be_called_denies_all",
    ),
    removal(
        "mutating webhooks are not called",
        f"{ADMISSION}.webhooks.dispatcher:MutatingWebhooks.steps",
        returning([]),
        webhooks="changes_outlast_another_storage_version",
    ),
    removal(
        "validating policies have no effect",
        f"{ADMISSION}.policies.validating:ValidatingPolicies.admit",
        skipped,
        admission_policies="a_policy_denies_a_deployment",
    ),
    removal(
        "RuntimeClasses have no effect",
        f"{ADMISSION}.pods.runtime_class:RuntimeClasses.admit",
        skipped,
        resizes="a_pod_of_an_unknown_runtime_class_is_refused",
    ),
]
