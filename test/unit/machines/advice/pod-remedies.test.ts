import { expect, test } from 'vitest';
import { identityAtStart } from '../../../../machines/lifecycle/identity-at-start.ts';
import { describeSplit } from '../../../../machines/lifecycle/split.ts';
import { renderAdvice } from '../../../../machines/remedy.ts';
import { withdrawalAdvice } from '../../../../machines/rolling-restart/fallback.ts';
import { checkCertificate } from '../../../../src/adapters/x509/examine.ts';
import { platformOf, say } from '../../../../src/base/errors/say.ts';
import { describeGossipProblem } from '../../../../src/cluster/peers/gossip-advice.ts';
import { identity } from '../../../support/builders.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { enterChartPod } from '../../../support/chart-pod.ts';

test('S33: a split in a Helm release is ended with commands for the pods of one side', () => {
  const advice = describeSplit({
    own: { clusterId: 'new', size: 1, names: ['db-0'] },
    other: { clusterId: 'old', size: 3, names: ['db-1', 'db-2'] },
    otherNodes: [],
    isListedHere: false,
    yields: false,
    blocksStart: false,
  });
  const pod = { name: 'db-0', namespace: 'shop' };
  const { remedies, command } = renderAdvice(advice, { kind: 'helm', pod, release: 'db' });
  const resetPods = remedies.map(({ text }) => text.match(/\S+(?= -- e2d reset)/g));
  expect(resetPods).toEqual([['db-1', 'db-2'], ['db-0']]);
  expect(command).not.toMatch(/" (on|with) /);
});

test.each([-9, 3, 9])('a pod is not told to renew its read-only files on day %i', (day) => {
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000);
  const ca = new CertificateAuthority('ca', { to: inDays(5) });
  enterChartPod();
  const remedies = checkCertificate({
    certificate: { path: 'tls.crt', pem: ca.issue('e2d', [], { to: inDays(1) }).certificate },
    authorities: { path: 'ca.crt', pem: ca.certificate },
    purposes: [],
    hosts: [],
    now: inDays(day),
  }).map(({ remedy }) => remedy);
  expect(remedies.join()).toContain('Secret');
  expect(remedies.join()).not.toContain('e2d pki');
});

test('a pod is not told to set its name, host or etcd version with a flag', () => {
  const known = identity('a', { memberId: 'ma' });
  const start = identityAtStart({ ...known, name: 'b', dataDir: '/d' }, known, { kind: 'none' });
  const upgrade = {
    settings: { flags: {}, version: '3.5.30' },
    wantedSettings: { flags: {}, version: '3.6.14' },
  };
  const flags = () =>
    [
      start.kind === 'refused' ? say`${start.remedy}` : '',
      describeGossipProblem({ code: 'misaddressedPing', subject: 'a', message: 'a ping' }),
      withdrawalAdvice(upgrade, platformOf(process.env)),
    ].flatMap((text) => text.match(/--[\w-]+/g) ?? []);
  expect(flags()).toEqual(['--name', '--host', '--etcd-version']);
  enterChartPod();
  expect(flags()).toEqual([]);
});
