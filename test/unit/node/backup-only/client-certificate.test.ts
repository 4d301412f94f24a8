import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { ClientCertificateWatch } from '../../../../src/node/backup-only/client-certificate.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';

const dayMs = 86_400_000;

test('warns about an expiring client certificate until it is renewed', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'e2d-client-certificate-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'client.crt');
  const ca = new CertificateAuthority();
  const issueFor = (days: number) =>
    writeFile(path, ca.issue('root', [], { to: new Date(Date.now() + days * dayMs) }).certificate);
  const clock = { ...systemClock, setTimeout: (run: () => void) => setTimeout(run, 5) };
  const watch = new ClientCertificateWatch(path, clock);
  onTestFinished(() => watch.stop());
  const daysLeft = () => watch.report().map(({ leftMs }) => Math.floor(leftMs / dayMs));

  await issueFor(5.5);
  await expect.poll(daysLeft, { timeout: 10_000 }).toEqual([5]);
  expect(watch.warnings().at(-1)).toMatch(/client\.crt expires .* in 5 days/);

  await writeFile(path, '');
  await expect.poll(() => watch.warnings()[0], { timeout: 10_000 }).toContain('cannot read');
  expect(daysLeft()).toEqual([5]);

  await issueFor(90.5);
  await expect.poll(daysLeft, { timeout: 10_000 }).toEqual([90]);
  await expect.poll(() => watch.warnings(), { timeout: 10_000 }).toEqual([]);
});
