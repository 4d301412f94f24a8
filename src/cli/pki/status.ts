import { resolve } from 'node:path';
import type { PemFile } from '../../adapters/x509/examine.ts';
import { pkiError } from '../../adapters/x509/failure.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isFile } from '../../base/files/exists.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import {
  type CheckedCertificateFile,
  certificateFilesIn,
  checkCertificateFile,
} from './check-certificate-files.ts';
import { certificatesAsJson, renderCertificates } from './render-status.ts';
import { type SelectedCertificates, selectCertificates } from './select-certificates.ts';
import { readPemFile } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { terminal, args } = invocation;
  const selected = await selectCertificates(invocation);
  const now = new Date();
  const all =
    selected.ofNode.length > 0
      ? await checkNodeCertificates(selected, now)
      : await checkFiles(args, { asked: selected, now, terminal });
  terminal.out(
    isOn('json', invocation)
      ? `${JSON.stringify(certificatesAsJson(all), null, 2)}\n`
      : renderCertificates(all, now),
  );
  return all.some(({ problems }) => problems.length > 0) ? 1 : 0;
}

/** Checks a node's certificates and CAs, each against the CA that its configuration names. */
async function checkNodeCertificates(
  { ofNode: pairs }: SelectedCertificates,
  now: Date,
): Promise<readonly CheckedCertificateFile[]> {
  const signers = [...new Set(pairs.map(({ caCertFile }) => caCertFile))];
  const caFiles = await Promise.all(signers.map(readCaFile));
  const leaves = pairs.map(({ certFile, caCertFile, ...more }) => {
    const caCertificates = caFiles.find(({ path }) => path === caCertFile);
    return checkCertificateFile(certFile, { ...more, authorities: caCertificates, now });
  });
  const trusted = caFiles.map((caCertificates) =>
    checkCertificateFile(caCertificates.path, { authorities: caCertificates, now }),
  );
  return Promise.all([...trusted, ...leaves]);
}

interface CheckOptions extends Pick<Invocation, 'terminal'> {
  /** The CA and the directory that the flags select. */
  readonly asked: SelectedCertificates;
  readonly now: Date;
}

async function checkFiles(
  named: readonly string[],
  { asked: { caCertFile, dir, isCaNamed }, now, terminal }: CheckOptions,
): Promise<readonly CheckedCertificateFile[]> {
  const isTrusted = isCaNamed || (await isFile(caCertFile));
  const caCertificates = isTrusted ? await readCaFile(caCertFile) : undefined;
  if (caCertificates === undefined) {
    terminal.err(
      `Warning: ${caCertFile} does not exist, so issuers are not verified. Pass the CA ` +
        'certificate with --ca-cert.\n',
    );
  }
  const files =
    named.length > 0 ? named.map((path) => resolve(path)) : await requireCertificateFiles(dir);
  const listed = isCaNamed ? [caCertFile, ...files] : files;
  return Promise.all(
    [...new Set(listed)].map((file) =>
      checkCertificateFile(file, { authorities: caCertificates, now }),
    ),
  );
}

async function readCaFile(path: string): Promise<PemFile> {
  return { path, pem: await readPemFile(path) };
}

async function requireCertificateFiles(dir: string): Promise<readonly string[]> {
  const files = await certificateFilesIn(dir).catch((cause: unknown) => {
    throw pkiError('E2D_PKI_FILE', `Cannot read ${dir}: ${textOf(cause)}.`, cause);
  });
  if (files.length > 0) return files;
  throw pkiError('E2D_PKI_FILE', `There is no certificate in ${dir}.`);
}
