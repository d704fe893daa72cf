"""Exports the released names of `warren.reports`."""

from warren.model.units import format_time
from warren.reports import (
    config_reports,
    node_reports,
    route_reports,
    secret_reports,
    service_reports,
    volume_reports,
)
from warren.reports.change_reports import changes as changes
from warren.reports.change_reports import event as event
from warren.reports.cluster_reports import cluster as cluster
from warren.reports.cluster_reports import lease as lease
from warren.reports.cluster_reports import member as member
from warren.reports.credential_reports import access as access
from warren.reports.credential_reports import autolock as autolock
from warren.reports.credential_reports import join_token as join_token
from warren.reports.credential_reports import secret_keys as secret_keys
from warren.reports.mesh_reports import mesh as mesh
from warren.reports.mesh_reports import mesh_problems as mesh_problems
from warren.reports.node_reports import address as address
from warren.reports.node_reports import node_images as node_images
from warren.reports.node_reports import rebalanced as rebalanced
from warren.reports.rollout_reports import history as history
from warren.reports.rollout_reports import rollout as rollout
from warren.reports.rollout_reports import rollout_plan as rollout_plan
from warren.reports.rollout_reports import rollout_record as rollout_record
from warren.reports.route_reports import certificate as certificate
from warren.reports.service_reports import endpoints as endpoints
from warren.reports.service_reports import log_line as log_line
from warren.reports.service_reports import schedule_of as schedule_of
from warren.reports.service_reports import spec as spec
from warren.reports.service_reports import task as task
from warren.reports.service_reports import task_summary as task_summary
from warren.reports.service_reports import tasks as tasks

time_text = format_time
how_many = task_summary
service = service_reports.report
route = route_reports.report
secret = secret_reports.report
config = config_reports.report
volume = volume_reports.report
node = node_reports.report
