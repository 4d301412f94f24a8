import { createPublicKey } from 'node:crypto';
import { expect, test } from 'vitest';
import {
  readE2dUsers,
  registerE2dUser,
  verifiedE2dUsers,
} from '../../../../../src/adapters/etcd/users/e2d-users.ts';
import { CertificateAuthority } from '../../../../support/certificates.ts';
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
  const signedBy = (serverKey: string) => ({ serverKey, bounds });
  const ca = new CertificateAuthority();
  const [first, second] = [ca.issue('a', []).key, ca.issue('b', []).key];
  const register = async (entry: object, registration: Parameters<typeof registerE2dUser>[2]) =>
    registerE2dUser({ ...holding({ a: entry }), put }, 'a', registration);
  // An entry without `proof`, as an earlier e2d wrote it.
  expect(await register(own, { ...own, ...signedBy(first) })).toBe(true);
  const signed = JSON.parse(written.pop() ?? '');
  expect(signed).toEqual({ ...own, proof: expect.any(String) });
  expect(await register(signed, { ...own, ...signedBy(first) })).toBe(false);
  expect(await register(signed, { ...own, ...signedBy(second) })).toBe(true);
  expect(await register(signed, { ...own, user: 'x', ...signedBy(first) })).toBe(true);
  expect(await register({ ...signed, user: 'x' }, { ...own, user: 'x', ...signedBy(first) })).toBe(
    true,
  );
});

test('a user counts as the e2d of a member only if its server confirms it', async () => {
  const ca = new CertificateAuthority();
  const [server, mallory] = [ca.issue('a', []).key, ca.issue('mallory', []).key];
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
  const verifiedUsers = async (entry: string) => {
    const serverKeyAt = async () => createPublicKey(server);
    const request = { members: [member], serverKeyAt, bounds };
    return [...(await verifiedE2dUsers(holding({ a: entry }), request)).values()].map(
      (one) => one.user,
    );
  };
  expect(await verifiedUsers(await written('etcd peer', server))).toEqual(['etcd peer']);
  expect(await verifiedUsers(await written('mallory', mallory))).toEqual([]);
  const stolen = JSON.parse(await written('etcd peer', server));
  expect(await verifiedUsers(JSON.stringify({ ...stolen, user: 'mallory' }))).toEqual([]);
  expect(await verifiedUsers(JSON.stringify({ user: 'mallory', node: 'a' }))).toEqual([]);
});
