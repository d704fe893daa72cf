"""Decodes only those parts of the leader's messages that a simulated worker acts on.

Decoding the peers and services of every assignment would cost the simulator more than it costs the
leader to send them. The reduced schema takes its field numbers and types from `warren.proto`.
"""

from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from warren.api import warren_pb2

_Field = descriptor_pb2.FieldDescriptorProto

_DECODED = {
    "ManagerMessage": ("assignment", "delta", "heard", "measure", "resume_token"),
    "Assignment": ("index", "tasks", "mesh"),
    "AssignmentDelta": (
        *("base", "index", "tasks", "tasks_gone"),
        *("services", "endpoint_changes", "settings"),
    ),
    "Task": ("id", "service", "desired", "status"),
}
"""The fields to keep, by message. A field whose type is not listed here is returned as bytes."""


def _reduced_manager_message() -> Any:
    file = descriptor_pb2.FileDescriptorProto(name="reduced.proto", package="reduced")
    for name, fields in _DECODED.items():
        message = file.message_type.add(name=name)
        for original in map(getattr(warren_pb2, name).DESCRIPTOR.fields_by_name.get, fields):
            field = message.field.add(name=original.name, number=original.number)
            field.label = _Field.LABEL_REPEATED if original.is_repeated else _Field.LABEL_OPTIONAL
            if original.enum_type is not None:
                field.type = _Field.TYPE_INT32
            elif original.message_type is None:
                field.type = original.type
            elif original.message_type.name in _DECODED:
                field.type = _Field.TYPE_MESSAGE
                field.type_name = f".reduced.{original.message_type.name}"
            else:
                field.type = _Field.TYPE_BYTES
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("reduced.ManagerMessage"))


ReducedManagerMessage = _reduced_manager_message()
