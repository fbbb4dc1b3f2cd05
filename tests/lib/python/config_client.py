# SPDX-License-Identifier: GPL-2.0-only
"""A client for the requests about configs, written from the protocol guide."""
import struct
from collections import namedtuple

from group_client import Groups, compact_array, compact_string, take_structs
from listener_client import array, string

DESCRIBE_CONFIGS, ALTER_CONFIGS, INCREMENTAL_ALTER_CONFIGS, LIST_CONFIG_RESOURCES = 32, 33, 44, 74
TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND, SUBTRACT = range(4)
OF_TOPIC, DYNAMIC, ALL_BROKERS, STATIC, DEFAULT = range(1, 6)
INVALID_CONFIG, INVALID_REQUEST = 40, 42

Config = namedtuple("Config", "value read_only source sensitive synonyms")


class Configs(Groups):
    """A resource is (type, name). The message of the last change is in self.message."""

    def configs(self, resource, names=None):
        """{name: Config}; a synonym is (name, value, source)"""
        keys = struct.pack(">i", -1) if names is None else array([string(name) for name in names])
        self.send(DESCRIBE_CONFIGS, 2, array([bytes([resource[0]]) + string(resource[1]) + keys]) + b"\1")
        reader = self.receive()
        _, _, error = reader.take("iih")
        message, _, _ = reader.string(), reader.take("b"), reader.string()
        if error:
            raise RuntimeError(f"DescribeConfigs: {error}: {message}")
        found = dict(reader.array(lambda: (reader.string(), Config(reader.string(), *reader.take("?b?"), reader.array(
            lambda: (reader.string(), reader.string(), reader.take("b")))))))
        reader.end()
        return found

    def config(self, resource, name):
        """(value, source), or None"""
        found = self.configs(resource, [name]).get(name)
        return found and (found.value, found.source)

    def change(self, key, resource, items, validate):
        self.send(key, 0, array([bytes([resource[0]]) + string(resource[1]) + array(items)]) + bytes([validate]))
        reader = self.receive()
        error = reader.take("iih")[2]
        self.message = reader.string() or ""
        return error

    def replace(self, resource, configs):
        """AlterConfigs; its error"""
        return self.change(ALTER_CONFIGS, resource, [string(name) + string(value) for name, value in configs.items()], False)

    def alter(self, resource, operation, name, value=None, validate=False):
        """IncrementalAlterConfigs; its error"""
        return self.change(INCREMENTAL_ALTER_CONFIGS, resource, [string(name) + bytes([operation]) + string(value)], validate)

    def alter_each(self, resource, name, *changes):
        """IncrementalAlterConfigs with several (operation, value) for one config; its error"""
        items = [string(name) + bytes([operation]) + string(value) for operation, value in changes]
        return self.change(INCREMENTAL_ALTER_CONFIGS, resource, items, False)

    def resources(self, types, version=1):
        """(error, [(name, type)]); version 0 has no types"""
        self.send(LIST_CONFIG_RESOURCES, version, b"\0" + (compact_array([bytes([t]) for t in types]) if version else b"") + b"\0")
        reader = self.receive()
        _, error = reader.take("xih")
        found = take_structs(reader, lambda: (compact_string(reader), reader.take("b") if version else None))
        reader.take("B")
        reader.end()
        return error, found
