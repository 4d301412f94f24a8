import { expect, test } from 'vitest';
import { sharedHostWarning } from '../../../../src/node/reports/shared-host-warning.ts';
import { member, peer, settings, statuses } from '../../../support/builders.ts';
import { observed, settledVoter } from '../../../support/chart-run.ts';

test.each([
  ['112', 'a and b'],
  ['122', 'b and c'],
  ['11123', 'a, b and c'],
  ['11223', undefined],
  ['123', undefined],
  ['1??', undefined],
  ['1', undefined],
])('of members on the Kubernetes nodes %s, the warning names %s', (hosts, expected) => {
  const names = [...'abcde'].slice(0, hosts.length);
  const hostAt = (at: number) => (hosts[at] === '?' ? {} : { hostMark: hosts.charAt(at) });
  const members = names.map((name) => member(name));
  const { context } = settledVoter(settings('a', hostAt(0))).send(
    observed(1_000, { members, statuses: statuses(...names) }),
  );
  const others = names.map((name, at) => peer(name, hostAt(at))).slice(1);
  const peers = [...others, peer('spare', hostAt(0))];
  expect(sharedHostWarning({ ...context, peers })?.split(' share')[0]).toBe(expected);
});
