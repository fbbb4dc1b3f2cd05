# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's requests and responses as dictionaries, by the descriptions in the jar of Kafka's Java client."""
import io
import json
import re
import socket
import struct
import zipfile

NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
NO_UUID = bytes(16)


def within(versions, version):
    """@versions: "3", "3-5", "3+" or "none" """
    if not versions or versions == "none":
        return False
    first, _, last = versions.partition("-")
    return int(first[:-1]) <= version if first.endswith("+") else int(first) <= version <= int(last or first)


def varint(number):
    return bytes((number,)) if number < 128 else bytes((number & 127 | 128,)) + varint(number >> 7)


def take_varint(source):
    byte, = source.read(1)
    return byte if byte < 128 else byte & 127 | take_varint(source) << 7


class Field:
    """One version of a field. A structure, or an array of them, has fields."""

    def __init__(self, spec, version, flexible, common):
        self.name, self.entity = spec["name"], spec.get("entityType")
        self.array, self.kind = spec["type"].startswith("[]"), spec["type"].removeprefix("[]")
        self.nullable = within(spec.get("nullableVersions"), version)
        self.flexible = flexible and within(spec.get("flexibleVersions", "0+"), version)
        self.tag = spec["tag"] if within(spec.get("taggedVersions"), version) else None
        self.given = str(spec.get("default", ""))
        self.fields = [Field(inner, version, flexible, common) for inner in spec.get("fields", common.get(self.kind, ()))
                       if within(inner["versions"], version)]
        self.structure = self.kind[0].isupper()

    def zero(self):
        """What a client sends that never sets the field, if it does not send null"""
        if self.array:
            return []
        if self.structure:
            return {field.name: field.zero() for field in self.fields if field.tag is None}
        return {"string": "", "bytes": b"", "records": b"", "uuid": NO_UUID, "bool": False}.get(self.kind, 0)

    def default(self):
        """What Kafka's own client sends then"""
        if self.given == "null" and self.nullable:
            return None
        if self.structure and not self.array:
            return {field.name: field.default() for field in self.fields}
        if self.given in ("", "null"):
            return self.zero()
        if self.kind == "bool":
            return self.given.lower() == "true"
        return self.given if self.kind == "string" else int(self.given, 0)

    def length(self, value, layout):
        number = -1 if value is None else len(value)
        return varint(number + 1) if self.flexible else struct.pack(layout, number)

    def take_length(self, source, layout):
        return take_varint(source) - 1 if self.flexible else struct.unpack(layout, source.read(struct.calcsize(layout)))[0]

    def encode(self, value):
        if self.array:
            return self.length(value, ">i") + b"".join(map(self.encode_one, value or ()))
        if self.structure and self.nullable:
            return b"\xff" if value is None else b"\1" + self.encode_one(value)
        return self.encode_one(value)

    def encode_one(self, value):
        if self.structure:
            body = b"".join(field.encode(value.get(field.name, field.default())) for field in self.fields if field.tag is None)
            tagged = [(field.tag, field.encode(value[field.name])) for field in self.fields
                      if field.tag is not None and field.name in value]
            tags = varint(len(tagged)) + b"".join(varint(tag) + varint(len(data)) + data for tag, data in sorted(tagged))
            return body + (tags if self.flexible else b"")
        if self.kind in NUMBERS:
            return struct.pack(">" + NUMBERS[self.kind], value)
        if self.kind == "uuid":
            return value
        data = value.encode() if isinstance(value, str) else value
        return self.length(data, ">h" if self.kind == "string" else ">i") + (data or b"")

    def decode(self, source):
        """As strict as Kafka's client: null only where the field may be null"""
        if self.array:
            count = self.take_length(source, ">i")
            value = None if count < 0 else [self.decode_one(source) for _ in range(count)]
        elif self.structure and self.nullable and source.read(1) == b"\xff":
            value = None
        else:
            value = self.decode_one(source)
        if value is None and not self.nullable:
            raise ValueError(f"{self.name} is null")
        return value

    def decode_one(self, source):
        if self.structure:
            value = {field.name: field.decode(source) if field.tag is None else field.default() for field in self.fields}
            for _ in range(take_varint(source) if self.flexible else 0):
                tag, data = take_varint(source), source.read(take_varint(source))
                value |= {field.name: field.decode(io.BytesIO(data)) for field in self.fields if field.tag == tag}
            return value
        if self.kind in NUMBERS:
            return struct.unpack(">" + NUMBERS[self.kind], source.read(struct.calcsize(NUMBERS[self.kind])))[0]
        if self.kind == "uuid":
            return source.read(16)
        length = self.take_length(source, ">h" if self.kind == "string" else ">i")
        data = None if length < 0 else source.read(length)
        return data.decode() if self.kind == "string" and data is not None else data


class Protocol:
    """All messages. APIs go by their names, such as "Produce"."""

    def __init__(self, jar):
        with zipfile.ZipFile(jar) as archive:
            specs = [json.loads(re.sub(r"(?m)^\s*//.*$", "", archive.read(name).decode()))
                     for name in archive.namelist() if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name)]
        self.specs = {spec["name"]: spec for spec in specs}
        self.names = {spec["apiKey"]: spec["name"].removesuffix("Request") for spec in specs if spec["type"] == "request"}
        self.made = {}

    def message(self, name, version):
        if (name, version) not in self.made:
            spec = self.specs[name]
            common = {each["name"]: each["fields"] for each in spec.get("commonStructs", ())}
            self.made[name, version] = Field({"name": name, "type": name, "fields": spec["fields"]}, version,
                                             within(spec["flexibleVersions"], version), common)
        return self.made[name, version]


class Connection:
    """A client of the broker at that port of 127.0.0.1. It connects again when it has to."""

    def __init__(self, protocol, port):
        self.protocol, self.port, self.stream = protocol, port, None

    def send(self, api, version, request):
        if not self.stream:
            with socket.create_connection(("127.0.0.1", self.port), timeout=30) as sock:
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.stream = sock.makefile("rwb")
        message = self.protocol.message(api + "Request", version)
        data = struct.pack(">hhih", self.protocol.specs[api + "Request"]["apiKey"], version, 1, 4) + b"test"
        data += (b"\0" if message.flexible else b"") + message.encode(request)
        self.stream.write(struct.pack(">i", len(data)) + data)
        self.stream.flush()

    def receive(self, api, version):
        head = self.stream.read(4)
        if len(head) < 4:
            raise ConnectionResetError
        source = io.BytesIO(self.stream.read(struct.unpack(">i", head)[0]))
        message = self.protocol.message(api + "Response", version)
        source.read(5 if message.flexible and api != "ApiVersions" else 4)
        response = message.decode(source)
        if source.read():
            raise ValueError("bytes after the end")
        return response

    def ask(self, api, version, request):
        """The response, or words for what happened instead"""
        try:
            self.send(api, version, request)
            if api == "Produce" and not request.get("Acks"):
                return "no response" if isinstance(self.ask("ApiVersions", 0, {}), dict) else "closed"
            return self.receive(api, version)
        except (OSError, ValueError, struct.error) as error:
            self.stream = None
            if isinstance(error, TimeoutError):
                return "timed out"
            return "closed" if isinstance(error, OSError) else f"malformed: {error}"
