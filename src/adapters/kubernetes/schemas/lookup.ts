import { TABLE } from './table.ts';

export interface FieldSchema {
  readonly number: number;
  /** The name in JSON. It is empty if the fields of the message are inlined in its parent. */
  readonly name: string;
  readonly type: string;
  readonly shape: 'one' | 'list' | 'map';
  /** `omit` leaves out a zero value, and `null` shows a missing value as null. */
  readonly empty: 'keep' | 'omit' | 'null';
}

/**
 * Each line of the table is the name of a message, followed by its fields as `NUMBER:NAME:TYPE`.
 * A name ends in `?` for `omit` and in `!` for `null`. A type starts with `[]` for a list and with
 * `{}` for a map. `.Name` is a message of the same API version.
 */
const FIELD = /^(\d+):([^?!:]*)([?!]?):(\[\]|\{\})?(.+)$/;

const lines = new Map(TABLE.split('\n').map((line) => [line.split(' ', 1)[0], line]));
const parsed = new Map<string, readonly FieldSchema[]>();

/** Returns the fields of a message such as `apps/v1.Deployment`. */
export function schemaOf(message: string): readonly FieldSchema[] | undefined {
  const line = lines.get(message);
  if (line !== undefined && !parsed.has(message)) {
    const apiVersion = message.slice(0, message.lastIndexOf('.'));
    const [, ...fields] = line.split(' ');
    parsed.set(
      message,
      fields.map((field) => parseField(field, apiVersion)),
    );
  }
  return parsed.get(message);
}

function parseField(text: string, apiVersion: string): FieldSchema {
  const [, number, name = '', mark, shape, type = ''] = FIELD.exec(text) ?? [];
  return {
    number: Number(number),
    name,
    type: type.startsWith('.') ? apiVersion + type : type,
    shape: shape === undefined ? 'one' : shape === '[]' ? 'list' : 'map',
    empty: mark === '' ? 'keep' : mark === '?' ? 'omit' : 'null',
  };
}

/** Lists the messages that have object metadata. The core group is the empty string. */
export function builtInKinds(): { group: string; version: string; kind: string }[] {
  return [...lines].flatMap(([message = '', line]) => {
    if (!line.includes(':metadata:meta.k8s.io/v1.ObjectMeta')) return [];
    const [, group = '', version = '', kind = ''] = /^(?:(.+)\/)?(\w+)\.(\w+)$/.exec(message) ?? [];
    return [{ group, version, kind }];
  });
}
