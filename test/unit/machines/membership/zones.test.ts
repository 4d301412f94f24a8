import { expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { spareInFreeZone, zoneOf } from '../../../../machines/membership/zones.ts';
import { member, peer } from '../../../support/builders.ts';

const members = [member('a'), member('b')];
const running = { status: 'running', data: 'readable' } as const;
const runningPeers = [peer('a', { ...running, zone: 'z1' }), peer('b', { ...running, zone: 'z2' })];
const spare = peer('d', { zone: 'z3' });
const preferredSpare = (zone: string | undefined, ...others: readonly Peer[]) =>
  spareInFreeZone({ zone, members, peers: [...runningPeers, ...others] })?.name;

test('a spare in an unused zone is preferred to one in a zone that has a member', () => {
  expect(zoneOf(member('b'), runningPeers)).toBe('z2');
  expect(preferredSpare('z1', spare)).toBe('d');
  expect(preferredSpare('z3', spare), 'both are in free zones').toBeUndefined();
  expect(preferredSpare(undefined, spare), 'our own zone is not known').toBeUndefined();
  expect(preferredSpare('z1', { ...spare, zone: 'z2' })).toBeUndefined();
});

test('only a spare that is able to join is preferred', () => {
  for (const overrides of [
    { liveness: 'failed' },
    { status: 'starting' },
    { data: 'readable' },
    { needsOperator: true },
  ] as const) {
    expect(
      preferredSpare('z1', { ...spare, ...overrides }),
      JSON.stringify(overrides),
    ).toBeUndefined();
  }
});
