import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import type { Effects } from '../shared/effects.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { CertificateHost } from './host.ts';

export function certificateEffects({ host: { certificates } }: NodeResources<CertificateHost>) {
  return {
    publishCertificates: ({ member }, signal) =>
      certificates?.publish(member, signal) ?? rejectOnAbort(signal),
    renewCertificates: async ({ roles }) => {
      await certificates?.renew(roles);
      return null;
    },
    followRotation: async ({ work }) => {
      await certificates?.follow(work);
      return null;
    },
  } satisfies Partial<Effects>;
}
