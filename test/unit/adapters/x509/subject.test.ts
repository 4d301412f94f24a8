import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { CertificateAuthority } from '../../../support/certificates.ts';

test('TLS still works in a process that reads a subject first', () => {
  const script = `
    const { subjectFieldsOf } = await import('./src/adapters/x509/subject.ts');
    const { X509Certificate } = await import('node:crypto');
    subjectFieldsOf(new X509Certificate(process.env.CERTIFICATE));
    console.log(typeof (await import('node:tls')).createSecureContext);`;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
  const env = { ...process.env, CERTIFICATE: new CertificateAuthority().certificate };
  expect(execFileSync(process.execPath, args, { env, encoding: 'utf8' })).toBe('function\n');
});
