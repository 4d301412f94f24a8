import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { ClientCertificateWatch } from '../../../../src/node/backup-only/client-certificate.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';

const dayMs = 86_400_000;
const ca = new CertificateAuthority();

function validFor(days: number) {
  const { certificate } = ca.issue('root', [], { to: new Date(Date.now() + days * dayMs) });
  return async () => Buffer.from(certificate);
}

test.for([
  ['an empty file', async () => Buffer.alloc(0), 'client.crt contains no PEM certificate'],
  ['a wrong key', () => Promise.reject(new Error('The key differs.')), 'The key differs'],
])('a renewal that leaves %s does not end the warning', async ([, failedRenewal, reason]) => {
  let read = validFor(5.5);
  const clock = { ...systemClock, setTimeout: (run: () => void) => setTimeout(run, 5) };
  const watch = new ClientCertificateWatch('client.crt', () => read(), clock);
  onTestFinished(() => watch.stop());
  const daysLeft = () => watch.report().map(({ leftMs }) => Math.floor(leftMs / dayMs));
  const expiring = expect.stringMatching(/client\.crt expires .* in 5 days/);
  await watch.refresh();
  expect(watch.warnings()).toEqual([expiring]);

  read = failedRenewal;
  await watch.refresh();
  const error = `the next connection to etcd will fail: ${reason}`;
  expect(watch.warnings()).toEqual([error, expiring]);
  expect(watch.problem()).toMatchObject({ state: 'unknown', cause: 'tls', error });
  expect(daysLeft()).toEqual([5]);

  read = validFor(90.5);
  await expect.poll(daysLeft, { timeout: 10_000 }).toEqual([90]);
  expect([watch.warnings(), watch.problem()]).toEqual([[], null]);
});
