import { describe, expect, test } from 'vitest';
import {
  mayDropOldCa,
  nextRotationAction,
} from '../../../../../machines/certificates/next-rotation-action.ts';
import { bundleAfter } from '../../../../../src/cluster/certificates/rotation/bundle.ts';
import {
  progressOf,
  readMemberReports,
} from '../../../../../src/cluster/certificates/rotation/member-reports.ts';
import { readProgress } from '../../../../../src/cluster/certificates/rotation/read-progress.ts';
import { fingerprintOf, issue, now, reportOf, rotationOf, testCa } from './authorities.ts';

const oldCa = await testCa('old');
const newCa = await testCa('new');
const thirdCa = await testCa('third');
const leaf = await issue(oldCa, 'peer');
const reissuedLeaf = newCa.ca.reissue(leaf.certificate, { trusted: oldCa.certificate, now });

describe('a CA bundle', () => {
  const rotation = rotationOf(oldCa, newCa);
  const comment = '# ours since 2024\n';
  const both = `${comment}${oldCa.certificate}${newCa.certificate}`;

  test.each([
    ['trust-both', `${comment}${oldCa.certificate}`, both],
    ['trust-both', `${comment}${oldCa.certificate.trimEnd()}`, both],
    // An old request that is written again must not bring back a removed CA.
    ['trust-both', newCa.certificate, newCa.certificate],
    ['drop-new', newCa.certificate, newCa.certificate],
    ['trust-both', both, both],
    ['trust-both', thirdCa.certificate, thirdCa.certificate],
    ['drop-old', both, `${comment}${newCa.certificate}`],
    ['drop-old', oldCa.certificate, newCa.certificate],
    [
      'drop-old',
      `${both}${thirdCa.certificate}`,
      `${comment}${newCa.certificate}${thirdCa.certificate}`,
    ],
    ['drop-new', both, `${comment}${oldCa.certificate}`],
  ] as const)('after %s', (work, before, after) => {
    expect(bundleAfter(work, before, rotation)).toBe(after);
  });
});

describe('the next rotation step', () => {
  const [o, n] = [oldCa.fingerprint, newCa.fingerprint];
  const member = {
    id: 'a1',
    name: 'n1',
    peerUrls: ['https://127.0.0.1:2380'],
    clientUrls: ['https://127.0.0.1:2379'],
    learner: false,
  };
  const actionFor = (
    phase: Parameters<typeof rotationOf>[2],
    facts: Parameters<typeof reportOf>[1] | null,
    overrides: { readonly reportedIn?: Parameters<typeof rotationOf>[2] } = {},
  ) => {
    const rotation = rotationOf(oldCa, newCa, phase);
    const reported = { ...rotation, phase: overrides.reportedIn ?? rotation.phase };
    const reports = new Map(facts === null ? [] : [['a1', reportOf(reported, facts)]]);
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
    [
      'an unreadable report',
      'reissue',
      { trusted: [o, n], certificate: invalidCertificate() },
      'unheard',
    ],
    [
      'files that still trust the old CA',
      'drop-old',
      { trusted: [o, n], certificate: reissuedLeaf.certificate },
      'files',
    ],
    [
      'an etcd that still trusts the old CA',
      'drop-old',
      { trusted: [n], etcd: [o, n], certificate: reissuedLeaf.certificate },
      'etcd',
    ],
  ] as const)('waits for %s', (_, phase, facts, step) => {
    expect(actionFor(phase, facts)).toEqual({ move: { kind: 'wait' }, steps: [step] });
  });

  test.each([
    ['trust-both', { trusted: [o, n], certificate }, 'reissue'],
    ['reissue', { trusted: [o, n], certificate: reissuedLeaf.certificate }, 'drop-old'],
    ['drop-old', { trusted: [n], certificate: reissuedLeaf.certificate }, 'done'],
    ['abort', { trusted: [o], certificate }, 'aborted'],
  ] as const)('from %s', (phase, facts, to) => {
    expect(actionFor(phase, facts).move).toEqual({ kind: 'advance', to });
    const before = actionFor(phase, facts, { reportedIn: 'aborted' });
    expect(before).toEqual({ move: { kind: 'wait' }, steps: ['unheard'] });
  });

  test('allows dropping the old CA only when every member presents certificates of the new one', () => {
    const mayDropOld = (phase: 'trust-both' | 'reissue' | 'drop-old', presented: string) => {
      const rotation = rotationOf(oldCa, newCa, phase);
      const report = reportOf(rotation, { trusted: [o, n], certificate: presented });
      const reports = new Map([['a1', report]]);
      const view = { rotation, reports, reissued: new Map(), members: [member] };
      return mayDropOldCa(rotation, readMemberReports(view, now));
    };
    expect(mayDropOld('trust-both', certificate)).toBe(false);
    expect(mayDropOld('reissue', certificate)).toBe(false);
    expect(mayDropOld('reissue', reissuedLeaf.certificate)).toBe(true);
    expect(mayDropOld('drop-old', reissuedLeaf.certificate)).toBe(true);
  });

  test('reissues a certificate that belongs to the member and verifies under the old CA', () => {
    const { move } = actionFor('reissue', { trusted: [o, n], certificate });
    expect(move).toMatchObject({
      kind: 'reissue',
      certificates: [{ member: 'n1', role: 'peer', fingerprint: fingerprintOf(certificate) }],
    });
  });

  test('does not reissue a certificate for another host, from another CA, or after expiry', async () => {
    const foreign = await issue(oldCa, 'peer', ['10.9.9.9']);
    const client = await issue(oldCa, 'client');
    for (const one of [foreign, client]) {
      const facts = { trusted: [o, n], certificate: one.certificate };
      expect(actionFor('reissue', facts)).toEqual({
        move: { kind: 'wait' },
        steps: ['certificates'],
      });
    }
    const other = await issue(thirdCa, 'peer');
    expect(actionFor('reissue', { trusted: [o, n], certificate: other.certificate }).move).toEqual({
      kind: 'advance',
      to: 'drop-old',
    });
    const rotation = rotationOf(oldCa, newCa, 'reissue');
    const reports = new Map([['a1', reportOf(rotation, { trusted: [o, n], certificate })]]);
    const late = new Date(now.getTime() + 40 * 86_400_000);
    const view = { rotation, reports, reissued: new Map(), members: [member] };
    expect(nextRotationAction(rotation, readMemberReports(view, late))).toEqual({ kind: 'wait' });
    expect(progressOf(view, late)[0]?.problems).toEqual([expect.stringContaining('expired')]);
  });
});

test('a renewed CA with the same key accepts the existing certificates as new', async () => {
  const rotation = rotationOf(oldCa, oldCa);
  const report = reportOf(rotation, {
    trusted: [oldCa.fingerprint],
    certificate: leaf.certificate,
  });
  expect(readProgress(report, rotation).certificates).toEqual(['new']);
});

function invalidCertificate(): string {
  return '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
}
