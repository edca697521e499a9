/**
 * Converts between the bytes of a google.protobuf.Struct and property maps. It does not use the
 * message objects of google-protobuf, because they would cost more than all other work of the
 * provider. Encoding: protobuf.dev/programming-guides/encoding and google/protobuf/struct.proto.
 */
import {
  SecretValue,
  UnknownValue,
  isPropertyMap,
  decodeSignedMap,
  encodeSecret,
  decodeWireString,
  UNKNOWN_VALUE_MARKER,
} from "../../base/wire";
import type { WireValue, WireMap } from "../../base/wire";
import { withoutCommandMarks } from "../../contract/commands";

/** The tag of a field: its number and the encoding of its value. */
const tag = (field: number, encoding: number): number => (field << 3) | encoding;
const VARINT = 0;
const FIXED64 = 1;
const BYTES = 2;
const FIXED32 = 5;

const NOT_ASCII = /[\x80-\xff]/;

/** Struct.fields and ListValue.values. */
const ITEM = tag(1, BYTES);
const KEY = tag(1, BYTES);
const VALUE = tag(2, BYTES);
const NULL = tag(1, VARINT);
const NUMBER = tag(2, FIXED64);
const STRING = tag(3, BYTES);
const BOOLEAN = tag(4, VARINT);
const STRUCT = tag(5, BYTES);
const LIST = tag(6, BYTES);

export function decodeProtobufStruct(bytes: Uint8Array): WireMap {
  const value = new ProtobufReader(bytes).struct(bytes.length);
  return isPropertyMap(value) ? value : {};
}

/** Encodes properties as a Struct. Secrets keep their mark. */
export function encodeProtobufStruct(map: WireMap): Uint8Array {
  const writer = new ProtobufWriter();
  writer.struct(map);
  return writer.written();
}

export class ProtobufReader {
  private readonly bytes: Buffer;
  private latin1: string | undefined;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.bytes[this.at];
      if (byte === undefined) throw truncated();
      this.at += 1;
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  /** Reads the length of a value, and returns the position of its end. */
  end(): number {
    const length = this.varint();
    const end = this.at + length;
    if (end > this.bytes.length) throw truncated();
    return end;
  }

  skip(of: number): void {
    const encoding = of & 7;
    if (encoding === VARINT) this.varint();
    else if (encoding === FIXED64) this.at += 8;
    else if (encoding === BYTES) this.at = this.end();
    else if (encoding === FIXED32) this.at += 4;
    else throw new Error(`protobuf: unknown encoding ${encoding}`);
  }

  struct(end: number): WireValue {
    const map: WireMap = {};
    while (this.at < end) {
      const of = this.varint();
      if (of === ITEM) this.property(map, this.end());
      else this.skip(of);
    }
    return decodeSignedMap(map);
  }

  private property(map: WireMap, end: number): void {
    let key = "";
    let value: WireValue = null;
    while (this.at < end) {
      const of = this.varint();
      if (of === KEY) key = this.text();
      else if (of === VALUE) value = this.value(this.end());
      else this.skip(of);
    }
    if (key !== "__proto__") map[key] = value;
    else Object.defineProperty(map, key, { value, enumerable: true, configurable: true });
  }

  private value(end: number): WireValue {
    let value: WireValue = null;
    while (this.at < end) {
      const of = this.varint();
      if (of === STRING) value = decodeWireString(this.text());
      else if (of === BOOLEAN) value = this.varint() !== 0;
      else if (of === NUMBER) value = this.number();
      else if (of === STRUCT) value = this.struct(this.end());
      else if (of === LIST) value = this.list(this.end());
      else this.skip(of);
    }
    return value;
  }

  private list(end: number): WireValue[] {
    const list: WireValue[] = [];
    while (this.at < end) {
      const of = this.varint();
      if (of === ITEM) list.push(this.value(this.end()));
      else this.skip(of);
    }
    return list;
  }

  /** Slices one string of all bytes: ten times faster than decoding each string separately. */
  private text(): string {
    const end = this.end();
    this.latin1 ??= this.bytes.toString("latin1");
    const slice = this.latin1.slice(this.at, end);
    const text = NOT_ASCII.test(slice) ? this.bytes.toString("utf8", this.at, end) : slice;
    this.at = end;
    return text;
  }

  private number(): number {
    if (this.at + 8 > this.bytes.length) throw truncated();
    const number = this.bytes.readDoubleLE(this.at);
    this.at += 8;
    return number;
  }
}

function truncated(): Error {
  return new Error("a protobuf message is truncated");
}

/** Writes protobuf from back to front: the length of a message is then known at its start. */
export class ProtobufWriter {
  private bytes = Buffer.allocUnsafe(2048);
  private at = this.bytes.length;

  written(): Uint8Array {
    return this.bytes.subarray(this.at);
  }

  /** A field that holds what `write` writes. */
  message(of: number, write: () => void): void {
    const before = this.size();
    write();
    this.varint(this.size() - before);
    this.varint(of);
  }

  struct(map: WireMap): void {
    for (const [key, value] of Object.entries(map).reverse()) this.property(key, value);
  }

  private property(key: string, value: WireValue): void {
    this.message(ITEM, () => {
      this.message(VALUE, () => this.value(value));
      this.text(KEY, key);
    });
  }

  private value(value: WireValue): void {
    if (typeof value === "string") this.text(STRING, withoutCommandMarks(value));
    else if (typeof value === "number") this.number(value);
    else if (typeof value === "boolean") this.flag(BOOLEAN, value);
    else if (value === null) this.flag(NULL, false);
    else if (Array.isArray(value)) this.message(LIST, () => this.list(value));
    else if (value instanceof UnknownValue) this.text(STRING, UNKNOWN_VALUE_MARKER);
    else {
      const map = value instanceof SecretValue ? encodeSecret(value) : value;
      this.message(STRUCT, () => this.struct(map));
    }
  }

  private list(list: readonly WireValue[]): void {
    for (const item of [...list].reverse()) this.message(ITEM, () => this.value(item));
  }

  private text(of: number, text: string): void {
    const length = Buffer.byteLength(text);
    this.back(length);
    this.bytes.write(text, this.at);
    this.varint(length);
    this.varint(of);
  }

  private number(number: number): void {
    this.back(8);
    this.bytes.writeDoubleLE(number, this.at);
    this.varint(NUMBER);
  }

  private flag(of: number, flag: boolean): void {
    this.varint(flag ? 1 : 0);
    this.varint(of);
  }

  private varint(value: number): void {
    let size = 1;
    for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size += 1;
    this.back(size);
    let rest = value;
    for (let index = 0; index < size; index++) {
      this.bytes[this.at + index] = (rest % 128) + (index < size - 1 ? 128 : 0);
      rest = Math.floor(rest / 128);
    }
  }

  private size(): number {
    return this.bytes.length - this.at;
  }

  /** Makes room for `length` bytes before the written bytes. */
  private back(length: number): void {
    if (this.at < length) {
      const larger = Buffer.allocUnsafe(2 * (this.bytes.length + length));
      const at = larger.length - this.size();
      this.bytes.copy(larger, at, this.at);
      this.bytes = larger;
      this.at = at;
    }
    this.at -= length;
  }
}
