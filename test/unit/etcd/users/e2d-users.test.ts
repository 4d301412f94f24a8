import { createPublicKey } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  readE2dUsers,
  registerE2dUser,
  verifiedE2dUsers,
} from '../../../../src/etcd/users/e2d-users.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { scriptedEndpoint } from '../scripted-endpoint.ts';

const bounds = { timeoutMs: 1000 };
const own = { user: 'e2d', node: 'db1' };

function holding(entries: Readonly<Record<string, unknown>>) {
  const pairs = Object.entries(entries).map(([id, entry]) => ({
    key: `/_e2d/users/${id}`,
    createRevision: '1',
    modRevision: '1',
    value: typeof entry === 'string' ? entry : JSON.stringify(entry),
  }));
  return scriptedEndpoint('http://a:1', {
    transact: async () => ({ succeeded: true, found: [pairs], revision: '1' }),
    get: async (key) => pairs.find((pair) => pair.key === key) ?? null,
  });
}

test('accepts only entries that are short, printable and keyed by a member id', async () => {
  const etcd = holding({
    '8e9e05c52164694d': own,
    '1': '{',
    '2': { user: 'e2d' },
    '3': { ...own, user: '\u001b]0;title\u0007' },
    '4': { ...own, node: '\u009b2J' },
    '5': { ...own, node: 'x'.repeat(257) },
    'no member': own,
    '\u001b[2J': own,
  });
  expect(await readE2dUsers(etcd, bounds)).toEqual(new Map([['8e9e05c52164694d', own]]));
});

test('an entry is written only if the stored one differs', async () => {
  const written: string[] = [];
  const put = async (_: string, value: string) => {
    written.push(value);
    return '2';
  };
  const by = (serverKey: string) => ({ serverKey, bounds });
  const authority = new CertificateAuthority();
  const [first, second] = [authority.issue('a', []).key, authority.issue('b', []).key];
  const telling = async (entry: object, told: Parameters<typeof registerE2dUser>[2]) =>
    registerE2dUser({ ...holding({ a: entry }), put }, 'a', told);
  // An entry without `proof`, as an earlier e2d wrote it.
  expect(await telling(own, { ...own, ...by(first) })).toBe(true);
  const proven = JSON.parse(written.pop() ?? '');
  expect(proven).toEqual({ ...own, proof: expect.any(String) });
  expect(await telling(proven, { ...own, ...by(first) })).toBe(false);
  expect(await telling(proven, { ...own, ...by(second) })).toBe(true);
  expect(await telling(proven, { ...own, user: 'x', ...by(first) })).toBe(true);
  expect(await telling({ ...proven, user: 'x' }, { ...own, user: 'x', ...by(first) })).toBe(true);
});

test('nobody is believed to be the e2d of a member but by the word of its server', async () => {
  const authority = new CertificateAuthority();
  const [server, mallory] = [authority.issue('a', []).key, authority.issue('mallory', []).key];
  const written = async (user: string, serverKey: string) => {
    let entry = '';
    const put = async (_: string, value: string) => {
      entry = value;
      return '2';
    };
    await registerE2dUser({ ...holding({}), put }, 'a', { user, node: 'a', serverKey, bounds });
    return entry;
  };
  const member = { id: 'a', name: 'a', peerUrls: [], clientUrls: ['https://a:1'], learner: false };
  const believed = async (entry: string) => {
    const serverKeyAt = async () => createPublicKey(server);
    const request = { members: [member], serverKeyAt, bounds };
    return [...(await verifiedE2dUsers(holding({ a: entry }), request)).values()].map(
      (one) => one.user,
    );
  };
  expect(await believed(await written('etcd peer', server))).toEqual(['etcd peer']);
  expect(await believed(await written('mallory', mallory))).toEqual([]);
  const stolen = JSON.parse(await written('etcd peer', server));
  expect(await believed(JSON.stringify({ ...stolen, user: 'mallory' }))).toEqual([]);
  expect(await believed(JSON.stringify({ user: 'mallory', node: 'a' }))).toEqual([]);
});
