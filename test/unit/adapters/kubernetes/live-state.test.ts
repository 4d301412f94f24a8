import protobuf from 'protobufjs';
import { expect, test } from 'vitest';
import {
  CBOR_PREFIX,
  decodeExactly,
  PROTOBUF_PREFIX,
} from '../../../../src/adapters/kubernetes/decode.ts';
import { hasUnknownField } from '../../../../src/adapters/kubernetes/exact-json.ts';
import { combine, withLiveState } from '../../../../src/adapters/kubernetes/live-state.ts';
import { contentOf } from '../../../../src/adapters/kubernetes/value-content.ts';
import { storedValues } from '../../../support/kubernetes/stored-values.ts';

/** Encodes fields by their numbers. */
function message(
  ...fields: readonly (readonly [number, number | string | Uint8Array])[]
): Uint8Array {
  const writer = protobuf.Writer.create();
  for (const [number, value] of fields) {
    if (typeof value === 'number') writer.uint32(number << 3).int64(value);
    else writer.uint32((number << 3) | 2).bytes(Buffer.from(value));
  }
  return writer.finish();
}

/** Each layer has a field 99, which no schema knows. */
function deployment(content: string, status: string, generation: number): Buffer {
  const managers = [
    [17, message([1, content])],
    [17, message([1, status], [8, 'status'])],
  ] as const;
  const metadata = message([5, 'uid'], [7, generation], ...managers, [99, content]);
  const object = message(
    [1, metadata],
    [2, message([99, content])],
    [3, message([99, status])],
    [99, content],
  );
  const envelope = message([1, message([1, 'apps/v1'], [2, 'Deployment'])], [2, object]);
  return Buffer.concat([Buffer.from(PROTOBUF_PREFIX), envelope]);
}

test('S39: protobuf fields without a schema survive, and count as content outside the status', async () => {
  const [old, live] = [deployment('old', 'then', 1), deployment('new', 'now', 300)];
  expect(await withLiveState(old, live)).toEqual(deployment('old', 'now', 301));
  expect(hasUnknownField(await decodeExactly(old))).toBe(true);
  const [ofOld, ofLive, ofStatus] = await Promise.all(
    [old, live, deployment('old', 'now', 2)].map(contentOf),
  );
  expect(ofOld?.digest).toBe(ofStatus?.digest);
  expect(ofOld?.digest).not.toBe(ofLive?.digest);
});

test('S39: a DaemonSet gets a template generation that none of its pods has', async () => {
  const name = 'deprecated.daemonset.template.generation';
  const daemonSet = (generation: string) => {
    const entries = [message([1, name], [2, generation]), message([1, 'other'], [2, '1'])];
    const object = message([1, message(...entries.map((entry) => [12, entry] as const))]);
    const envelope = message([1, message([1, 'apps/v1'], [2, 'DaemonSet'])], [2, object]);
    return Buffer.concat([Buffer.from(PROTOBUF_PREFIX), envelope]);
  };
  const [old, live] = [daemonSet('1'), daemonSet('9')];
  const written = await decodeExactly((await withLiveState(old, live))!);
  const previewed = combine((await decodeExactly(old))!, (await decodeExactly(live))!);
  for (const object of [written, previewed])
    expect(object?.metadata['annotations']).toEqual({ [name]: '10', other: '1' });
});

test.each(storedValues)('$key is combined in protobuf as it is in JSON', async ({ value }) => {
  const bytes = Buffer.from(value, 'base64');
  const object = (await decodeExactly(bytes))!;
  expect(await decodeExactly((await withLiveState(bytes, bytes))!)).toEqual(
    combine(object, object),
  );
});

test('large integers survive in JSON and CBOR', async () => {
  const old = Buffer.from(
    '{"apiVersion":"a/v1","kind":"A","metadata":{},"spec":[9007199254740993,"9007199254740993\\"",0.12345678901234566]}',
  );
  const fields =
    '\xa4\x4aapiVersion\x44a/v1\x44kind\x41A\x48metadata\xa0\x46status\x3b\x00\x20\0\0\0\0\0\0';
  expect(String(await withLiveState(old, Buffer.from(CBOR_PREFIX + fields, 'latin1')))).toBe(
    `${old.subarray(0, -1)},"status":-9007199254740993}`,
  );
});
