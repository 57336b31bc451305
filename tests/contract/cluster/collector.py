"""`python collector.py ADDRESS FILE`: a collector of OpenTelemetry that appends the lines of logs to a file."""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
from opentelemetry.proto.collector.logs.v1 import logs_service_pb2, logs_service_pb2_grpc


class Collector(logs_service_pb2_grpc.LogsServiceServicer):
    def Export(self, request, context):
        scopes = [scope for each in request.resource_logs for scope in each.scope_logs]
        with Path(sys.argv[2]).open("a") as file:
            file.writelines(f"{record.body.string_value}\n" for scope in scopes for record in scope.log_records)
        return logs_service_pb2.ExportLogsServiceResponse()


server = grpc.server(ThreadPoolExecutor(1))
logs_service_pb2_grpc.add_LogsServiceServicer_to_server(Collector(), server)
server.add_insecure_port(sys.argv[1])
server.start()
sys.stdin.read()
