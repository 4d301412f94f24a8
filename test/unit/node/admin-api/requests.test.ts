import { expect, test } from 'vitest';
import { type RequestRecord, serveLine } from '../../../../src/node/admin-api/requests.ts';
import { type Caller, nameOf } from '../../../../src/node/admin-api/roles.ts';
import { toWireRequest } from '../../../../src/node/admin-api/wire-request.ts';

const controlSequence = '\u001b]0;title\u0007';
const viewer: Caller = {
  kind: 'remote',
  name: 'vera',
  role: 'viewer',
  address: '127.0.0.1',
  serialNumber: '01',
};

async function ask(line: string, caller: Caller = { kind: 'local' }) {
  const records: RequestRecord[] = [];
  const methods = {
    status: () => 'well',
    fail: () => Promise.reject(new Error(`${controlSequence}${'x'.repeat(10_000)}`)),
    restore: () => 'done',
  };
  const service = { methods, onAsked: (one: RequestRecord) => records.push(one) };
  const answer = await serveLine(line, caller, { service, gate: () => null });
  return { answer: JSON.stringify(answer), refusal: records[0]?.refusal ?? null };
}

const order = { kind: 'goBack', snapshotId: 's', lineage: null };

test.each([
  ['invalid JSON', 'secret-token {'],
  ['terminal control characters in its method', JSON.stringify({ method: controlSequence })],
  ['a very long method', JSON.stringify({ method: 'x'.repeat(60_000) })],
  ['a method that fails with a long message', '{"method":"fail"}'],
  [
    'terminal control characters in a snapshot ID',
    JSON.stringify({ method: 'restore', order: { ...order, snapshotId: controlSequence } }),
  ],
  [
    'a very long lineage',
    JSON.stringify({ method: 'restore', order: { ...order, lineage: 'x'.repeat(60_000) } }),
  ],
])('a request with %s is refused in one short line that does not echo it', async (_, line) => {
  for (const caller of [undefined, viewer]) {
    const { answer, refusal } = await ask(line, caller);
    for (const output of [answer, refusal ?? '']) {
      expect(output).not.toBe('');
      expect(output.length).toBeLessThan(700);
      expect(output).not.toMatch(/\p{Cc}|\\u00|secret-token/u);
    }
  }
});

test('a valid request is served', async () => {
  const line = JSON.stringify({ method: 'restore', order });
  expect(await ask(line)).toEqual({ answer: '{"result":"done"}', refusal: null });
});

test('a key copy request has its own kind, so an older e2d cannot take it for a rollback', async () => {
  const copied = {
    kind: 'goBack',
    snapshotId: null,
    lineage: 'l1',
    etcdVersion: '3.4.23',
  } as const;
  expect(toWireRequest(copied)).toEqual({ ...copied, kind: 'copyKeys' });
  expect(toWireRequest({ kind: 'goBack', snapshotId: null, lineage: 'l1' })).toMatchObject({
    kind: 'goBack',
  });
  const records: RequestRecord[] = [];
  const send = async (sent: object) => {
    const line = JSON.stringify({ method: 'restore', order: sent });
    const service = {
      methods: { restore: () => 'done' },
      onAsked: (one: RequestRecord) => records.push(one),
    };
    await serveLine(line, { kind: 'local' }, { service, gate: () => null });
    return records.at(-1);
  };
  expect((await send(toWireRequest(copied)))?.parameters.order).toEqual(copied);
  expect((await send(copied))?.refusal).toContain('order');
  const { etcdVersion: _, ...withoutVersion } = copied;
  expect((await send({ ...withoutVersion, kind: 'copyKeys' }))?.refusal).toContain('order');
});

test('a name from a certificate is sanitized to one short line', () => {
  const name = nameOf({ subject: { CN: `${controlSequence}\u202e${'x'.repeat(1000)}` } } as never);
  expect(name).toMatch(/^\?]0;title\?\?x+$/);
  expect(name).toHaveLength(100);
});
