import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openCa } from '../../../../src/adapters/x509/authority.ts';
import { chainsTo } from '../../../../src/adapters/x509/examine.ts';
import { expiryOf } from '../../../../src/adapters/x509/expiry.ts';
import { readCertificates } from '../../../../src/adapters/x509/read-certificates.ts';
import { expiryAdvice } from '../../../../src/cluster/certificates/expiry-advice.ts';
import {
  beginRotation,
  readRotationState,
} from '../../../../src/cluster/certificates/rotation/rotation-operations.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { FakeKeyspace } from './rotation/stage.ts';

const dayMs = 86_400_000;

/** Creates a CA with "e2d pki init", and returns the advice for when it has `leftMs` left. */
async function adviceFor(leftMs: number, extraArgs: readonly string[] = []) {
  const directory = temporaryDirectory('advice');
  const text = (name: string) => readFile(join(directory, name), 'utf8');
  /** Runs an e2d command line with its file names resolved in the directory. */
  const run = async (line: string) => {
    const words = line.split(' ').slice(1);
    const args = words.map((word) =>
      /^\w+\.(crt|key)$|^NODE$/.test(word) ? join(directory, word) : word,
    );
    expect(await callE2d(...args)).toMatchObject({ exit: 0 });
  };
  await run(`e2d pki init --ca-cert ca.crt --ca-key ca.key ${extraArgs.join(' ')}`.trim());
  const present = { certificate: await text('ca.crt'), key: await text('ca.key') };
  const certificates = readCertificates(present.certificate);
  const now = new Date(Number(certificates[0]?.notAfter) - leftMs);
  const file = { path: 'ca.crt', certificates, signedBy: null, renewedFrom: null, caKeyFile: null };
  const advice = expiryAdvice(file, now);
  const lines = [...advice.matchAll(/"(e2d [^"]+)"/g)].map(([, line = '']) => line);
  return { present, advice, lines, run, text, file, now };
}

test.each([[[]], [['--name', 'e2d-ca-2']]])(
  'the suggested new CA can replace the current one (%j)',
  async (nameFlags) => {
    const { present, lines, run, text } = await adviceFor(7 * dayMs, nameFlags);
    const [renew = '', init = '', rotate] = lines;
    expect(renew).toBe('e2d pki renew --ca --ca-cert ca.crt --ca-key ca.key');
    await run(init);
    expect(rotate).toBe(
      'e2d pki rotate --new-ca-cert new.crt --new-ca-key new.key --old-ca-key ca.key',
    );
    const pair = { certificate: await text('new.crt'), key: await text('new.key') };
    const endpoint = new FakeKeyspace().endpoint([], async () => undefined);
    const bounds = { timeoutMs: 1_000 };
    const deps = { endpoint, bounds, ca: openCa(pair), mayDropOld: false };
    const state = await readRotationState(endpoint, bounds);
    expect(await beginRotation(state, present, { ...deps, now: () => new Date() })).toBe(true);
  },
);

test('after the CA has expired, the advice renews it with its key', async () => {
  const { present, lines, run, text } = await adviceFor(0);
  await run('e2d pki gencerts --ca-cert ca.crt --ca-key ca.key --output-dir NODE --hosts HOST');
  for (const line of lines) await run(line);
  expect(await text('ca.key')).toBe(present.key);
  expect(await text('ca.crt')).not.toBe(present.certificate);
  expect(chainsTo(await text('NODE/peer.crt'), await text('ca.crt'))).toBe(true);
});

test('the advice for a CA of 30 days ends the warning', async () => {
  const { lines, run, text } = await adviceFor(29 * dayMs, ['--lifetime', '30d']);
  await run(lines[0] ?? '');
  expect(expiryOf(readCertificates(await text('ca.crt')), new Date())?.stage).toBeNull();
});

test('does not suggest a new CA if the file already has a longer-lived one', async () => {
  const { file, now } = await adviceFor(0);
  const [old] = file.certificates;
  if (old === undefined) throw new Error('no certificate was made');
  const next = { ...old, notAfter: new Date(now.getTime() + 400 * dayMs) };
  expect(expiryAdvice({ ...file, certificates: [old, next] }, now)).toMatch(
    /^the file also has a CA that is valid for longer/,
  );
});
