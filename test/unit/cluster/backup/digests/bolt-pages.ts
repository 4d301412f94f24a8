import { message } from '../../../../../src/adapters/etcd/data-dir/protobuf.ts';
import type { Written } from '../../../../support/expected-digest.ts';
import { metaPages } from '../formats/databases.ts';

export const pageBytes = 4096;
type Entry = readonly [key: Buffer | string, value: Buffer];

export function put(revision: number, name: string, text = 'v', leaseId?: string): Written {
  const [key, value] = [Buffer.from(name), Buffer.from(text)];
  const lease = leaseId === undefined ? {} : { leaseId };
  return { revision, event: { kind: 'put', key, value, createRevision: 2, version: 3, ...lease } };
}

export function deletion(revision: number, name: string): Written {
  return { revision, event: { kind: 'delete', key: Buffer.from(name) } };
}

export function revisionKey(revision: number): Buffer {
  const key = Buffer.alloc(17).fill('_', 8, 9);
  key.writeBigUInt64BE(BigInt(revision));
  return key;
}

export function record({ revision, event }: Written): Entry {
  const key = revisionKey(revision);
  if (event.kind === 'delete')
    return [Buffer.concat([key, Buffer.from('t')]), message([1, event.key])];
  const { createRevision, version, value, leaseId = 0 } = event;
  const fields = [event.key, createRevision, revision, version, value, BigInt(leaseId)];
  return [key, message(...fields.map((field, at) => [at + 1, field] as const))];
}

function header(flag: number, count: number): Buffer {
  const bytes = Buffer.alloc(16 + 16 * count);
  bytes.writeUInt16LE(flag, 8);
  bytes.writeUInt16LE(count, 10);
  return bytes;
}

export function leaf(entries: readonly Entry[]): Buffer {
  const head = header(2, entries.length);
  let end = head.length;
  entries.forEach(([key, value], index) => {
    const at = 16 + 16 * index;
    head.writeUInt32LE(end - at, at + 4);
    head.writeUInt32LE(key.length, at + 8);
    head.writeUInt32LE(value.length, at + 12);
    end += key.length + value.length;
  });
  head.writeUInt32LE(Math.ceil(end / pageBytes) - 1, 12);
  return Buffer.concat([head, ...entries.flat().map((part) => Buffer.from(part))]);
}

export function branch(children: readonly number[]): Buffer {
  const page = header(1, children.length);
  for (const [index, child] of children.entries()) page.writeUInt32LE(child, 24 + 16 * index);
  return page;
}

/** Takes the ID of the bucket's root page, or the entries of an inline bucket. */
export function bucket(content: number | readonly Entry[]): Buffer {
  const head = Buffer.alloc(16);
  if (typeof content !== 'number') return Buffer.concat([head, leaf(content)]);
  head.writeUInt32LE(content);
  return head;
}

export function root(keys: number | readonly Entry[], meta: readonly Entry[] = []): Buffer {
  return leaf(Object.entries({ key: bucket(keys), meta: bucket(meta) }));
}

/** Page 3 is the root. A later page overwrites the overflow of an earlier one. */
export function database(pages: Readonly<Record<number, Buffer>>): Buffer {
  const placed = Object.entries(pages).map(([id, page]) => [Number(id), page] as const);
  const count = Math.max(...placed.map(([id, page]) => id + Math.ceil(page.length / pageBytes)));
  const bytes = Buffer.concat([metaPages(count)], count * pageBytes);
  for (const [id, page] of placed) {
    page.copy(bytes, id * pageBytes);
    bytes.writeUInt32LE(id, id * pageBytes);
  }
  return bytes;
}
