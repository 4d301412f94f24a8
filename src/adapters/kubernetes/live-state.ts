import protobuf from 'protobufjs';
import { decodeExactly, type KubernetesObject, PROTOBUF_PREFIX } from './decode.ts';
import { exactJson, fieldAt, hasUnknownField, listAt } from './exact-json.ts';
import { schemaOf } from './schemas/lookup.ts';

/**
 * S39: returns an old object with the UID and the status of the live one, and a higher generation,
 * so that controllers act on it. Null if the two cannot be combined without a loss.
 */
export async function withLiveState(old: Uint8Array, live: Uint8Array): Promise<Buffer | null> {
  const [oldObject, liveObject] = [await decodeExactly(old), await decodeExactly(live)];
  if (oldObject === undefined || liveObject === undefined) return null;
  const combined = combine(oldObject, liveObject);
  if ([old, live].every(isProtobuf)) return combineProtobuf([old, live], [oldObject, liveObject]);
  return asJson(combined);
}

/** Returns an object that is being deleted, with all that its deletion changed as in an old version. */
export async function withoutMark(old: Uint8Array, marked: Uint8Array): Promise<Buffer | null> {
  const [oldObject, object] = [await decodeExactly(old), await decodeExactly(marked)];
  if (oldObject === undefined || oldObject.apiVersion !== object?.apiVersion) return null;
  const inMetadata = ['deletionTimestamp', 'deletionGracePeriodSeconds', 'finalizers'];
  // The specification of a namespace has only its finalizers.
  const inObject = object.kind === 'Namespace' ? ['spec', 'status'] : ['status'];
  if (![old, marked].every(isProtobuf)) {
    const pick = (from: unknown, names: readonly string[]) =>
      Object.fromEntries(names.map((name) => [name, fieldAt(from, name)]));
    const metadata = { ...object.metadata, ...pick(oldObject.metadata, inMetadata) };
    return asJson({ ...object, ...pick(oldObject, inObject), metadata });
  }
  const [ofOld, layers] = [layersOf(old), layersOf(marked)];
  const numbers = inMetadata.map(metadataNumber);
  const metadata = replaced(layers.metadata, numbers, only(ofOld.metadata, numbers));
  return encodeLayers(layers, metadata, { of: object, names: inObject, from: ofOld });
}

function isProtobuf(value: Uint8Array): boolean {
  return Buffer.from(PROTOBUF_PREFIX).equals(value.subarray(0, PROTOBUF_PREFIX.length));
}

/** The API server reads JSON, whichever format it writes. */
function asJson(object: KubernetesObject): Buffer | null {
  return hasUnknownField(object) ? null : Buffer.from(exactJson(object));
}

/** Returns what `withLiveState` encodes. */
export function combine(old: KubernetesObject, live: KubernetesObject): KubernetesObject {
  const managers = [
    ...managedFieldsOf(old).filter((entry) => !isOfStatus(entry)),
    ...managedFieldsOf(live).filter(isOfStatus),
  ];
  const template = nextTemplateGeneration(old, live);
  const metadata = {
    ...old.metadata,
    ...Object.fromEntries(liveMetadata(old, live).map((name) => [name, live.metadata[name]])),
    generation: nextGeneration(live),
    managedFields: managers.length > 0 ? managers : undefined,
    ...(template && {
      annotations: { ...Object(old.metadata['annotations']), [templateGeneration]: template },
    }),
  };
  return { ...old, metadata, status: live['status'] };
}

/** An object that has replaced another keeps its own owners, because the old ones may be gone. */
export function liveMetadata(old: KubernetesObject, live: KubernetesObject): readonly string[] {
  const keepsOwners =
    old.metadata['uid'] !== live.metadata['uid'] && live.metadata['ownerReferences'];
  return ['uid', 'creationTimestamp', ...(keepsOwners ? ['ownerReferences'] : [])];
}

function nextGeneration({ metadata: { generation } }: KubernetesObject): number | undefined {
  return typeof generation === 'number' ? generation + 1 : undefined;
}

/** A DaemonSet keeps every pod that is labelled with this number, whatever the pod's template. */
const templateGeneration = 'deprecated.daemonset.template.generation';

function nextTemplateGeneration(old: KubernetesObject, live: KubernetesObject): string | undefined {
  const [ofOld, ofLive] = [old, live].map(({ metadata }) =>
    Number(fieldAt(metadata, 'annotations', templateGeneration)),
  );
  return ofOld && ofLive ? String(ofLive + 1) : undefined;
}

function managedFieldsOf(object: KubernetesObject): readonly unknown[] {
  return listAt(object, ['metadata', 'managedFields']);
}

function isOfStatus(managerEntry: unknown): boolean {
  return fieldAt(managerEntry, 'subresource') === 'status';
}

/** One field of a message. `bytes` includes its tag, and `content` is the message in it, if any. */
interface RawField {
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly content: Uint8Array;
}

/** The numbers of the object in its envelope, of its metadata, and of the value in a map's entry. */
const [objectField, metadataField, mapValueField] = [2, 1, 2];

/** Moves whole fields as bytes, so that those without a schema survive. */
function combineProtobuf(
  values: readonly [Uint8Array, Uint8Array],
  [old, live]: readonly [KubernetesObject, KubernetesObject],
): Buffer {
  const [ofOld, ofLive] = [layersOf(values[0]), layersOf(values[1])];
  const [generation, managers] = [metadataNumber('generation'), metadataNumber('managedFields')];
  const copied = liveMetadata(old, live).map(metadataNumber);
  const [oldManagers, liveManagers] = [managedFieldsOf(old), managedFieldsOf(live)];
  const next = protobuf.Writer.create()
    .uint32(generation << 3)
    .int64(nextGeneration(live) ?? 0);
  const template = nextTemplateGeneration(old, live);
  const withTemplate = (field: RawField): NewField => {
    const [name] = field.number === metadataNumber('annotations') ? rawFields(field.content) : [];
    if (!template || !name || !Buffer.from(templateGeneration).equals(name.content)) return field;
    const value = messageField(mapValueField, Buffer.from(template));
    return messageField(field.number, Buffer.concat([name.bytes, value.bytes]));
  };
  const metadata = replaced(
    ofOld.metadata.map(withTemplate),
    [...copied, generation, managers],
    [
      ...only(ofLive.metadata, copied),
      { number: generation, bytes: next.finish() },
      ...only(ofOld.metadata, [managers]).filter((_, at) => !isOfStatus(oldManagers[at])),
      ...only(ofLive.metadata, [managers]).filter((_, at) => isOfStatus(liveManagers[at])),
    ],
  );
  return encodeLayers(ofOld, metadata, { of: old, names: ['status'], from: ofLive });
}

type Layers = ReturnType<typeof layersOf>;

/** Encodes an object with new metadata, and with some fields from another version. */
function encodeLayers(
  layers: Layers,
  metadata: Uint8Array,
  copied: { readonly of: KubernetesObject; readonly names: string[]; readonly from: Layers },
): Buffer {
  const { of, names, from } = copied;
  const numbers = names.map((name) => numberOf(`${of.apiVersion}.${of.kind}`, name));
  const object = replaced(
    layers.object,
    [metadataField, ...numbers],
    [messageField(metadataField, metadata), ...only(from.object, numbers)],
  );
  const envelope = replaced(layers.envelope, [objectField], [messageField(objectField, object)]);
  return Buffer.concat([Buffer.from(PROTOBUF_PREFIX), envelope]);
}

function metadataNumber(name: string): number {
  return numberOf('meta.k8s.io/v1.ObjectMeta', name);
}

/** Returns 0, which no field has, if the message lacks that name. */
function numberOf(message: string, name: string): number {
  return schemaOf(message)?.find((field) => field.name === name)?.number ?? 0;
}

function layersOf(value: Uint8Array) {
  const inside = (fields: readonly RawField[], number: number) =>
    rawFields(only(fields, [number]).at(-1)?.content ?? Buffer.of());
  const envelope = rawFields(value.subarray(PROTOBUF_PREFIX.length));
  const object = inside(envelope, objectField);
  return { envelope, object, metadata: inside(object, metadataField) };
}

function rawFields(message: Uint8Array): readonly RawField[] {
  const fields: RawField[] = [];
  const reader = protobuf.Reader.create(message);
  while (reader.pos < reader.len) {
    const [start, tag] = [reader.pos, reader.uint32()];
    const content = (tag & 7) === 2 ? reader.bytes() : Buffer.of();
    if ((tag & 7) !== 2) reader.skipType(tag & 7);
    fields.push({ number: tag >>> 3, bytes: message.subarray(start, reader.pos), content });
  }
  return fields;
}

function only(fields: readonly RawField[], numbers: readonly number[]): readonly RawField[] {
  return fields.filter(({ number }) => numbers.includes(number));
}

type NewField = Omit<RawField, 'content'>;

function messageField(number: number, content: Uint8Array): NewField {
  return {
    number,
    bytes: protobuf.Writer.create()
      .uint32((number << 3) | 2)
      .bytes(content)
      .finish(),
  };
}

/** Keeps the API server's order, which compares bytes to find out whether an update changes anything. */
function replaced(
  fields: readonly NewField[],
  numbers: readonly number[],
  added: readonly NewField[],
): Buffer {
  const all = [...fields.filter(({ number }) => !numbers.includes(number)), ...added];
  return Buffer.concat(all.sort((a, b) => a.number - b.number).map(({ bytes }) => bytes));
}
