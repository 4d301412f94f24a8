import { describe, expect, test } from 'vitest';
import { mayDropOldCa, nextRotationAction } from '../../../../machines/certificates/next-move.ts';
import { bundleAfter } from '../../../../src/certificates/rotation/bundle.ts';
import { readProgress } from '../../../../src/certificates/rotation/read-progress.ts';
import {
  progressOf,
  readMemberReports,
} from '../../../../src/certificates/rotation/reported-parts.ts';
import { fingerprintOf, issue, now, reportOf, rotationOf, testAuthority } from './authorities.ts';

const old = await testAuthority('old');
const fresh = await testAuthority('new');
const third = await testAuthority('third');
const leaf = await issue(old, 'peer');
const anew = fresh.authority.reissue(leaf.certificate, { trusted: old.certificate, now });

describe('a CA bundle', () => {
  const rotation = rotationOf(old, fresh);
  const remark = '# ours since 2024\n';
  const both = `${remark}${old.certificate}${fresh.certificate}`;

  test.each([
    ['trust-both', `${remark}${old.certificate}`, both],
    ['trust-both', `${remark}${old.certificate.trimEnd()}`, both],
    // An old request that is written again must not bring back a removed CA.
    ['trust-both', fresh.certificate, fresh.certificate],
    ['drop-new', fresh.certificate, fresh.certificate],
    ['trust-both', both, both],
    ['trust-both', third.certificate, third.certificate],
    ['drop-old', both, `${remark}${fresh.certificate}`],
    ['drop-old', old.certificate, fresh.certificate],
    [
      'drop-old',
      `${both}${third.certificate}`,
      `${remark}${fresh.certificate}${third.certificate}`,
    ],
    ['drop-new', both, `${remark}${old.certificate}`],
  ] as const)('after %s', (work, before, after) => {
    expect(bundleAfter(work, before, rotation)).toBe(after);
  });
});

describe('the next rotation step', () => {
  const [o, n] = [old.fingerprint, fresh.fingerprint];
  const member = {
    id: 'a1',
    name: 'n1',
    peerUrls: ['https://127.0.0.1:2380'],
    clientUrls: ['https://127.0.0.1:2379'],
    learner: false,
  };
  const moveFor = (
    phase: Parameters<typeof rotationOf>[2],
    facts: Parameters<typeof reportOf>[1] | null,
    over: { readonly reportedIn?: Parameters<typeof rotationOf>[2] } = {},
  ) => {
    const rotation = rotationOf(old, fresh, phase);
    const told = { ...rotation, phase: over.reportedIn ?? rotation.phase };
    const reports = new Map(facts === null ? [] : [['a1', reportOf(told, facts)]]);
    const view = { rotation, reports, reissued: new Map(), members: [member] };
    return {
      move: nextRotationAction(rotation, readMemberReports(view, now)),
      steps: progressOf(view, now).map(({ step }) => step),
    };
  };
  const { certificate } = leaf;

  test.each([
    ['a node that has not reported', 'trust-both', null, 'unheard'],
    ['files that trust only the old CA', 'trust-both', { trusted: [o], certificate }, 'files'],
    [
      'an etcd that trusts only the old CA',
      'trust-both',
      { trusted: [o, n], etcd: [o], certificate },
      'etcd',
    ],
    [
      'an etcd whose trusted CAs are unknown',
      'trust-both',
      { trusted: [o, n], etcd: null, certificate },
      'etcd',
    ],
    ['an unreadable CA file', 'trust-both', { trusted: [], etcd: [o, n], certificate }, 'files'],
    [
      'a certificate that was not read',
      'reissue',
      { trusted: [o, n], certificate: '' },
      'certificates',
    ],
    ['an unreadable report', 'reissue', { trusted: [o, n], certificate: bad() }, 'unheard'],
    [
      'files that still trust the old CA',
      'drop-old',
      { trusted: [o, n], certificate: anew.certificate },
      'files',
    ],
    [
      'an etcd that still trusts the old CA',
      'drop-old',
      { trusted: [n], etcd: [o, n], certificate: anew.certificate },
      'etcd',
    ],
  ] as const)('waits for %s', (_, phase, facts, step) => {
    expect(moveFor(phase, facts)).toEqual({ move: { kind: 'wait' }, steps: [step] });
  });

  test.each([
    ['trust-both', { trusted: [o, n], certificate }, 'reissue'],
    ['reissue', { trusted: [o, n], certificate: anew.certificate }, 'drop-old'],
    ['drop-old', { trusted: [n], certificate: anew.certificate }, 'done'],
    ['abort', { trusted: [o], certificate }, 'aborted'],
  ] as const)('from %s', (phase, facts, to) => {
    expect(moveFor(phase, facts).move).toEqual({ kind: 'advance', to });
    const before = moveFor(phase, facts, { reportedIn: 'aborted' });
    expect(before).toEqual({ move: { kind: 'wait' }, steps: ['unheard'] });
  });

  test('allows dropping the old CA only when every member presents certificates of the new one', () => {
    const mayGo = (phase: 'trust-both' | 'reissue' | 'drop-old', shown: string) => {
      const rotation = rotationOf(old, fresh, phase);
      const report = reportOf(rotation, { trusted: [o, n], certificate: shown });
      const reports = new Map([['a1', report]]);
      const view = { rotation, reports, reissued: new Map(), members: [member] };
      return mayDropOldCa(rotation, readMemberReports(view, now));
    };
    expect(mayGo('trust-both', certificate)).toBe(false);
    expect(mayGo('reissue', certificate)).toBe(false);
    expect(mayGo('reissue', anew.certificate)).toBe(true);
    expect(mayGo('drop-old', anew.certificate)).toBe(true);
  });

  test('reissues a certificate that belongs to the member and verifies under the old CA', () => {
    const { move } = moveFor('reissue', { trusted: [o, n], certificate });
    expect(move).toMatchObject({
      kind: 'reissue',
      certificates: [{ member: 'n1', role: 'peer', fingerprint: fingerprintOf(certificate) }],
    });
  });

  test('does not reissue a certificate for another host, from another CA, or after expiry', async () => {
    const foreign = await issue(old, 'peer', ['10.9.9.9']);
    const client = await issue(old, 'client');
    for (const one of [foreign, client]) {
      const facts = { trusted: [o, n], certificate: one.certificate };
      expect(moveFor('reissue', facts)).toEqual({
        move: { kind: 'wait' },
        steps: ['certificates'],
      });
    }
    const other = await issue(third, 'peer');
    expect(moveFor('reissue', { trusted: [o, n], certificate: other.certificate }).move).toEqual({
      kind: 'advance',
      to: 'drop-old',
    });
    const rotation = rotationOf(old, fresh, 'reissue');
    const reports = new Map([['a1', reportOf(rotation, { trusted: [o, n], certificate })]]);
    const late = new Date(now.getTime() + 40 * 86_400_000);
    const view = { rotation, reports, reissued: new Map(), members: [member] };
    expect(nextRotationAction(rotation, readMemberReports(view, late))).toEqual({ kind: 'wait' });
    expect(progressOf(view, late)[0]?.problems).toEqual([expect.stringContaining('expired')]);
  });
});

test('a renewed CA with the same key accepts the existing certificates as new', async () => {
  const rotation = rotationOf(old, old);
  const report = reportOf(rotation, { trusted: [old.fingerprint], certificate: leaf.certificate });
  expect(readProgress(report, rotation).certificates).toEqual(['new']);
});

function bad(): string {
  return '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
}
