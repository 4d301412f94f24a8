import type { RotationWork } from '../../../../machines/certificates/facts.ts';
import type { NewFile } from '../../../adapters/x509/certificate-files.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { bundleAfter } from './bundle.ts';
import {
  type InstallRequest,
  installCertificates,
  type StepResult,
} from './install-certificates.ts';
import type { Rotation } from './rotation.ts';

/** Applies a rotation step to the node's files, as far as possible. */
export async function applyRotationStep(
  work: RotationWork,
  request: InstallRequest,
): Promise<StepResult> {
  if (work === 'take-certificates') return installCertificates(request);
  const { files, rotation, access } = request;
  const changed: string[] = [];
  const problems: string[] = [];
  for (const path of files.trusted) {
    try {
      const before = await access.read(path);
      const content = bundleAfter(work, before, rotation);
      const file: NewFile = { path, content, kind: 'certificate' };
      if (content === before) continue;
      await access.replace([file]);
      changed.push(path);
    } catch (error) {
      problems.push(manualStepMessage(work, path, { rotation, why: textOf(error) }));
    }
  }
  return { changed, problems };
}

function manualStepMessage(
  work: Exclude<RotationWork, 'take-certificates'>,
  path: string,
  { rotation, why }: { readonly rotation: Rotation; readonly why: string },
): string {
  const action = {
    'trust-both': `Add the new CA (${rotation.new.fingerprint}) to it, alongside the old CA,`,
    'drop-old': `Remove the old CA (${rotation.old.fingerprint}) from it`,
    'drop-new': `Remove the new CA (${rotation.new.fingerprint}) from it`,
  }[work];
  return `Cannot replace ${path} (${why.replace(/\.$/, '')}). ${action} manually.`;
}
