import { expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { spareInFreeZone, zoneOf } from '../../../../machines/membership/zones.ts';
import { member, peer } from '../../../support/builders.ts';

const members = [member('a'), member('b')];
const running = { status: 'running', data: 'readable' } as const;
const mates = [peer('a', { ...running, zone: 'z1' }), peer('b', { ...running, zone: 'z2' })];
const spare = peer('d', { zone: 'z3' });
const better = (zone: string | undefined, ...others: readonly Peer[]) =>
  spareInFreeZone({ zone, members, peers: [...mates, ...others] })?.name;

test('a spare in an unused zone is preferred to one in a zone that has a member', () => {
  expect(zoneOf(member('b'), mates)).toBe('z2');
  expect(better('z1', spare)).toBe('d');
  expect(better('z3', spare), 'both are in free zones').toBeUndefined();
  expect(better(undefined, spare), 'our own zone is not known').toBeUndefined();
  expect(better('z1', { ...spare, zone: 'z2' })).toBeUndefined();
});

test('only a spare that is able to join is preferred', () => {
  for (const why of [
    { liveness: 'failed' },
    { status: 'starting' },
    { data: 'readable' },
    { needsOperator: true },
  ] as const) {
    expect(better('z1', { ...spare, ...why }), JSON.stringify(why)).toBeUndefined();
  }
});
