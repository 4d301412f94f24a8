import protobuf from 'protobufjs';
import { UNKNOWN_FIELD } from './exact-json.ts';
import { type FieldSchema, schemaOf } from './schemas/lookup.ts';

/** The value of a field on the wire: a varint, or bytes. */
type WireValue = bigint | Buffer;
type WireFields = ReadonlyMap<number, readonly WireValue[]>;
type Entry = readonly [name: string, value: unknown];

interface Findings {
  incomplete: boolean;
  readonly isExact?: boolean;
}

const WIRE_TYPE = { varint: 0, bytes: 2 } as const;
const NO_BYTES = Buffer.alloc(0);
/** The numbers of these fields in `ObjectMeta`. */
const DELETION_TIMESTAMP = 9;
const MANAGED_FIELDS = 17;

/** Every stored kind has its metadata in field 1. */
const UNKNOWN_KIND: readonly FieldSchema[] = [
  { number: 1, name: 'metadata', type: 'meta.k8s.io/v1.ObjectMeta', shape: 'one', empty: 'keep' },
];

/** Decodes the `runtime.Unknown` message that wraps each object. Throws if it is damaged. */
export function decodeEnvelope(
  bytes: Buffer,
  isExact = false,
): { object: unknown; incomplete: boolean } {
  const envelope = readFields(bytes);
  const typeMeta = readFields(bytesAt(envelope, 1));
  const [apiVersion, kind] = [bytesAt(typeMeta, 1).toString(), bytesAt(typeMeta, 2).toString()];
  const findings = { incomplete: false, isExact };
  const schema = schemaOf(`${apiVersion}.${kind}`) ?? UNKNOWN_KIND;
  const fields = Object.fromEntries(decodeMessage(bytesAt(envelope, 2), schema, findings));
  return { object: { apiVersion, kind, ...fields }, incomplete: findings.incomplete };
}

/** Decodes only the `managedFields` of an object, without their field sets. Throws on damage. */
export function decodeManagedFields(bytes: Buffer): unknown[] {
  return (metadataFields(bytes).get(MANAGED_FIELDS) ?? []).map((entry) => {
    const fields = readFields(asBytes(entry));
    return {
      manager: bytesAt(fields, 1).toString(),
      time: decodeValue(bytesAt(fields, 4), 'time', { incomplete: false }),
    };
  });
}

/** Reads only the outline of an object's metadata. Throws on damage. */
export function hasDeletionTimestamp(bytes: Buffer): boolean {
  return metadataFields(bytes).has(DELETION_TIMESTAMP);
}

function metadataFields(envelope: Buffer): WireFields {
  return readFields(bytesAt(readFields(bytesAt(readFields(envelope), 2)), 1));
}

/** Returns the key ID in an `EncryptedObject` message of KMS v2. Empty if it is damaged. */
export function kmsKeyIdOf(bytes: Buffer): string {
  try {
    return bytesAt(readFields(bytes), 2).toString();
  } catch {
    return '';
  }
}

function decodeMessage(bytes: Buffer, schema: readonly FieldSchema[], findings: Findings): Entry[] {
  const fields = readFields(bytes);
  const known = schema.filter(({ number }) => fields.has(number));
  const unknown = known.length < fields.size ? unknownContent(fields, schema) : [];
  if (unknown.length > 0) findings.incomplete = true;
  const entries = schema.flatMap((field): Entry[] => {
    const values = fields.get(field.number);
    if (values === undefined) return field.empty === 'null' ? [[field.name, null]] : [];
    if (field.name === '') {
      return decodeMessage(bytesAt(fields, field.number), requireSchema(field.type), findings);
    }
    const value = decodeField(values, field, findings);
    return field.empty === 'omit' && !value ? [] : [[field.name, value]];
  });
  return findings.isExact ? entries.concat(unknown) : entries;
}

/** Kubernetes also writes fields that are not set, so an empty unknown field hides nothing. */
function unknownContent(fields: WireFields, schema: readonly FieldSchema[]): Entry[] {
  return [...fields]
    .filter(([number]) => !schema.some((field) => field.number === number))
    .filter(([, values]) => values.some((one) => (typeof one === 'bigint' ? one : one.length)))
    .map(([number, values]) => [
      `${UNKNOWN_FIELD}${number}`,
      values.map((one) => (typeof one === 'bigint' ? one : one.toString('base64'))).join(),
    ]);
}

function decodeField(
  values: readonly WireValue[],
  field: FieldSchema,
  findings: Findings,
): unknown {
  const decode = (value: WireValue | undefined) => decodeValue(value, field.type, findings);
  if (field.shape === 'one') return decode(values.at(-1));
  if (field.shape === 'list') return values.map(decode);
  const pairs = values.map((value) => readFields(asBytes(value)));
  return Object.fromEntries(
    pairs.map((pair) => [bytesAt(pair, 1).toString(), decode(pair.get(2)?.at(-1))]),
  );
}

function decodeValue(value: WireValue | undefined, type: string, findings: Findings): unknown {
  if (type === 'int')
    return findings.isExact && !Number.isSafeInteger(asNumber(value)) ? value : asNumber(value);
  if (type === 'bool') return asNumber(value) !== 0;
  const bytes = asBytes(value);
  if (type === 'string') return bytes.toString();
  if (type === 'bytes') return bytes.toString('base64');
  const convert = CUSTOM_TYPES.get(type);
  if (convert !== undefined) return convert(readFields(bytes));
  return Object.fromEntries(decodeMessage(bytes, requireSchema(type), findings));
}

/** The messages that are not objects in JSON. */
const CUSTOM_TYPES = new Map<string, (fields: WireFields) => unknown>([
  ['time', (fields) => (fields.size === 0 ? null : `${wholeSeconds(fields)}Z`)],
  ['microtime', (fields) => (fields.size === 0 ? null : microTime(fields))],
  ['quantity', (fields) => bytesAt(fields, 1).toString()],
  [
    'intOrString',
    (fields) => (numberAt(fields, 1) === 0 ? numberAt(fields, 2) : bytesAt(fields, 3).toString()),
  ],
  ['json', (fields) => JSON.parse(bytesAt(fields, 1).toString() || 'null')],
  ['strings', (fields) => (fields.get(1) ?? []).map((item) => asBytes(item).toString())],
]);

function wholeSeconds(time: WireFields): string {
  return new Date(numberAt(time, 1) * 1000).toISOString().slice(0, -'.000Z'.length);
}

function microTime(time: WireFields): string {
  const microseconds = Math.floor(numberAt(time, 2) / 1000);
  return `${wholeSeconds(time)}.${String(microseconds).padStart(6, '0')}Z`;
}

function requireSchema(type: string): readonly FieldSchema[] {
  const schema = schemaOf(type);
  if (schema === undefined) throw new Error(`the Kubernetes schemas have no type ${type}`);
  return schema;
}

function readFields(bytes: Buffer): WireFields {
  const fields = new Map<number, WireValue[]>();
  const reader = protobuf.Reader.create(bytes);
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    const values = fields.get(tag >>> 3) ?? [];
    fields.set(tag >>> 3, values);
    if ((tag & 7) === WIRE_TYPE.varint) values.push(BigInt(reader.int64().toString()));
    // A reader of a Buffer returns Buffers.
    else if ((tag & 7) === WIRE_TYPE.bytes) values.push(reader.bytes() as Buffer);
    else {
      const start = reader.pos;
      values.push(bytes.subarray(start, reader.skipType(tag & 7).pos));
    }
  }
  return fields;
}

function bytesAt(fields: WireFields, number: number): Buffer {
  return asBytes(fields.get(number)?.at(-1));
}

function numberAt(fields: WireFields, number: number): number {
  return asNumber(fields.get(number)?.at(-1));
}

function asBytes(value: WireValue = NO_BYTES): Buffer {
  if (typeof value === 'bigint') throw new Error('expected bytes, but found a number');
  return value;
}

function asNumber(value: WireValue = 0n): number {
  if (typeof value !== 'bigint') throw new Error('expected a number, but found bytes');
  return Number(value);
}
