import { refuseStep } from '../../machines/tls-migration/refuse-step.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { readIdentity } from '../etcd/data-dir/identity-file.ts';
import { readTlsListing } from './listing-file.ts';
import { refuseMismatchedCas } from './refuse-mismatched-cas.ts';

/**
 * Before anything starts, refuses a migration step to or from TLS that would cut off this member.
 * @throws E2dError `E2D_TLS_MIGRATION`
 */
export async function checkMigrationStep(config: NodeConfig): Promise<void> {
  const { stateDir, urls, tls } = config;
  const [identity, listing] = await Promise.all([readIdentity(stateDir), readTlsListing(stateDir)]);
  const step = { peerUrl: urls.peerAdvertise, hasTls: tls !== null };
  const refusal = refuseStep(step, identity, listing);
  if (refusal === null) return listing === null ? undefined : refuseMismatchedCas(config, listing);
  const { sentence, remedy } = refusal;
  throw new E2dError(sentence, { code: 'E2D_TLS_MIGRATION', remedy });
}
