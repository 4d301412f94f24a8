import { expect, test } from 'vitest';
import { sayOn } from '../../../machines/advice/render.ts';
import type { Identity } from '../../../machines/facts.ts';
import { identityAtStart } from '../../../machines/lifecycle/identity-at-start.ts';
import { refuseStep } from '../../../machines/tls-migration/refuse-step.ts';
import { identity } from '../../support/builders.ts';

const [plain, secure] = ['http://10.0.0.1:2380', 'https://10.0.0.1:2380'];

function restored(peerUrl: string, otherUrls: readonly string[] = []): Identity {
  const members = [peerUrl, ...otherUrls].map((url) => ({ nodeId: url, name: 'a', peerUrl: url }));
  const snapshot = { id: 's', sha256: 'f', revision: 5, isByHand: true } as const;
  const plan = { id: 'p', coordinator: peerUrl, members, snapshot };
  const requiredSize = members.length;
  return identity('a', { peerUrl, requiredSize, plan: { stage: 'launched', plan } });
}

function start(stored: Identity, peerUrl: string) {
  const started = { name: 'a', peerUrl, requiredSize: stored.requiredSize, dataDir: '/data' };
  const refusal = refuseStep({ peerUrl, hasTls: peerUrl.startsWith('https') }, stored, null);
  return refusal ?? identityAtStart(started, stored, { kind: 'readable', member: null });
}

test.each([plain, 'http://127.0.0.1:2380'])('a node restored as %s starts with TLS', (url) => {
  expect(start(restored(url), secure)).toMatchObject({
    kind: 'known',
    identity: { peerUrl: secure, plan: { plan: { id: 'p', members: [{ peerUrl: secure }] } } },
  });
});

test('TLS does not let restored data start on another machine', () => {
  const elsewhere = start(restored(plain), 'https://10.0.0.2:2380');
  expect(elsewhere).toMatchObject({ kind: 'refused', code: 'E2D_IDENTITY_CHANGED' });
});

test('one of several restored members cannot add TLS alone', () => {
  const member = restored(plain, ['http://10.0.0.2:2380', 'http://10.0.0.3:2380']);
  expect(start(member, secure)).toMatchObject({ sentence: expect.stringMatching(/other members/) });
});

const sole = (peerUrl: string) => identity('a', { peerUrl, requiredSize: 1, memberId: 'm' });

test.each([
  ['restored with TLS', restored(secure), plain, /"e2d snapshot restore" again/],
  ['that runs without TLS', sole(plain), secure, /^Restart it with --tls-migration=prepare/],
  ['that runs with TLS', sole(secure), plain, /TLS flags and --tls-migration=switch/],
])(
  'the advice for a single node %s does not mention other members',
  (_, stored, peerUrl, remedy) => {
    const refusal = start(stored, peerUrl);
    expect(refusal && sayOn()`${refusal.remedy}`).toMatch(remedy);
    expect(JSON.stringify(refusal)).not.toMatch(/other|member|each node/);
  },
);
