import { describe, expect, test } from 'vitest';
import { sayOn } from '../../../../machines/advice/render.ts';
import { hazards } from '../../../../machines/versions/hazards.ts';
import {
  clusterVersionOf,
  hasDowngrade,
  hazardWithMembers,
  versionConflictOfMember,
  versionConflictWithCluster,
  versionConflictWithData,
  versionOfData,
} from '../../../../machines/versions/version-conflicts.ts';

describe('starting etcd on existing data (S23)', () => {
  test.each([
    ['3.5.16', '3.5.16'],
    ['3.5.16', '3.5.30'],
    ['3.5.30', '3.5.16'],
    ['3.5.26', '3.6.14'],
    ['3.4.31', '3.5.30'],
    ['3.6.14', '3.7.0'],
    ['3.6.0', '3.7.0'],
  ])('last used by %s: %s starts', (last, own) => {
    expect(versionConflictWithData(own, last)).toBeNull();
  });

  test.each([
    ['3.5.16', '3.6.14', /learners again/],
    ['3.5.25', '3.6.0', /3\.5\.26/],
    ['3.6.14', '3.5.30', /--etcd-version 3\.6/],
    ['3.4.31', '3.6.14', /3\.5 first/],
  ])('last used by %s: %s is refused', (last, own, why) => {
    const conflict = versionConflictWithData(own, last);
    expect(conflict && sayOn()`${conflict.sentence}; ${conflict.remedy}`).toMatch(why);
  });
});

test.each([
  ['3.5.30', { ran: null, inData: null }, null],
  ['3.6.14', { ran: null, inData: '3.5.0' }, '3.5.0'],
  ['3.6.14', { ran: '3.5.30', inData: '3.5.0' }, '3.5.30'],
  ['3.5.30', { ran: '3.6.14', inData: '3.5.0' }, '3.5.0'],
  ['3.5.30', { ran: '3.6.14', inData: '3.6.0' }, '3.6.14'],
  ['3.5.30', { ran: '3.7.0', inData: '3.6.0' }, '3.7.0'],
  ['3.4.31', { ran: '3.5.30', inData: '3.4.0' }, '3.5.30'],
  ['3.5.30', { ran: '3.6.14', inData: null }, '3.6.14'],
])('S23: for etcd %s, data with versions %j counts as version %s', (own, versions, expected) => {
  expect(versionOfData(own, versions)).toBe(expected);
});

test('derives the cluster version from the responding members until etcd has determined it', () => {
  expect(clusterVersionOf(['3.6.14', '3.5.30'], '3.0.0')).toBe('3.5.30');
  expect(clusterVersionOf(['3.6.14', '3.5.30'], '3.5.0')).toBe('3.5.0');
});

describe('joining members of other etcd versions (S23)', () => {
  const clusterOf = (cluster: string, ...members: string[]) => ({ cluster, members });

  test.each([
    ['3.6.14', clusterOf('3.5.0', '3.5.30', '3.5.30')],
    ['3.5.30', clusterOf('3.5.0', '3.5.16', '3.6.14')],
    ['3.5.16', clusterOf('3.5.0', '3.5.30', '3.5.30')],
  ])('%s joins %j', (own, cluster) => {
    expect(versionConflictWithCluster(own, cluster)).toBeNull();
  });

  test.each([
    ['3.5.30', clusterOf('3.6.0', '3.6.14', '3.6.14'), /too old to join.*--etcd-version 3\.6/],
    ['3.6.14', clusterOf('3.5.0', '3.5.30', '3.5.16'), /3\.5\.16.*3\.5\.26/],
    ['3.7.3', clusterOf('3.6.0', '3.6.14', '3.6.10'), /3\.6\.10.*3\.6\.11/],
    ['3.6.14', clusterOf('3.4.0', '3.4.31'), /3\.5 first/],
  ])('%s does not join %j', (own, cluster, why) => {
    const conflict = versionConflictWithCluster(own, cluster);
    expect(conflict).not.toBeNull();
    expect(conflict && sayOn()`${conflict.sentence}; ${conflict.remedy}`).toMatch(why);
  });

  test('an existing member is blocked only by known hazards', () => {
    expect(hazardWithMembers('3.6.14', ['3.5.30', '3.6.14'])).toBeNull();
    expect(hazardWithMembers('3.6.14', ['3.5.30', '3.5.16'])).not.toBeNull();
  });
});

test.each([
  ['3.6.14', '3.5.30', true],
  ['3.7.0', '3.6.14', true],
  ['3.7.0', '3.5.30', false],
  ['3.5.30', '3.4.44', false],
  ['3.6.14', '3.6.1', false],
])('etcd supports a downgrade from %s to %s: %s', (from, to, has) => {
  expect(hasDowngrade(from, to)).toBe(has);
});

test('every hazard names its sources', () => {
  for (const { sources } of hazards) {
    expect(sources.length).toBeGreaterThan(0);
    for (const source of sources) expect(new URL(source).protocol).toBe('https:');
  }
});

test.each([
  ['3.5.30', '3.6.14', ['3.5.30', '3.6.14'], true],
  ['3.5.30', '3.6.14', ['3.6.14', '3.6.14'], false],
  ['3.4.23', '3.5.30', ['3.4.23', '3.5.30'], false],
  ['3.6.14', '3.5.30', ['3.5.30', '3.5.30'], true],
  ['3.6.14', '3.5.16', ['3.5.16', '3.5.16'], false],
])('S23: etcd %s can replace %s alongside %j: %s', (own, running, members, isCompatible) => {
  expect(versionConflictOfMember(own, running, members) === null).toBe(isCompatible);
});
