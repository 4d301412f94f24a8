import { option, setOptions, words } from '../../../machines/advice/wording.ts';
import type { TlsListing } from '../../../machines/tls-migration/listing.ts';
import { refuseStep } from '../../../machines/tls-migration/refuse-step.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { chainsTo } from '../../adapters/x509/examine.ts';
import { readCertificates } from '../../adapters/x509/read-certificates.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { RotationReport } from '../certificates/rotation/rotation.ts';
import { readRotationRegister } from '../certificates/rotation/rotation-register.ts';
import { etcdCredentials } from '../certificates/tls.ts';
import { readTlsListing } from './listing-file.ts';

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
  const { sentence, remedy: text } = refusal;
  // Only a release that is in a migration can take the step that the refusal names.
  const remedy = tls?.migration
    ? text
    : words`${{ action: 'earlier-values', name: 'the tls values', text }}`;
  throw new E2dError(sentence, { code: 'E2D_TLS_MIGRATION', remedy });
}

const timeoutMs = 2_000;

/**
 * Refuses to switch to TLS if this node and another member would reject each other's certificates.
 * Each node reports its certificates and CAs to the cluster. If no member responds, the step is
 * allowed, because it can be undone.
 * @throws E2dError `E2D_TLS_MIGRATION`
 */
async function refuseMismatchedCas(
  config: Pick<NodeConfig, 'tls' | 'login'>,
  { others }: Pick<TlsListing, 'others'>,
): Promise<void> {
  const { tls } = config;
  if (tls?.migration !== 'switch') return;
  const pool = createEndpointPool(await etcdCredentials(config));
  const readFrom = (url: string) => readRotationRegister(pool.at(url), { timeoutMs });
  const urls = others.flatMap(({ clientUrls = [] }) => clientUrls);
  const register = await Promise.any(urls.map(readFrom)).catch(() => null);
  pool.close();
  const [certificate, caCertificates] = await Promise.all(
    [tls.peer.certFile, tls.peerCaCertFile].map(async (path) => String(await readTlsFile(path))),
  );
  const localFiles = { certificate: certificate ?? '', authorities: caCertificates ?? '' };
  const names = others.map(({ name }) => name);
  const mismatched = [...(register?.reports.values() ?? [])]
    .filter((report) => names.includes(report.node) && !acceptEachOther(localFiles, report))
    .map(({ node }) => node);
  if (mismatched.length === 0) return;
  throw new E2dError(
    `This node and ${mismatched.join(' and ')} have certificates from different CAs, so they ` +
      'could not connect over TLS.',
    {
      code: 'E2D_TLS_MIGRATION',
      remedy: words`Issue all certificates from one CA: run "e2d pki init" once, and "e2d pki gencerts" for each node. Then ${setOptions(option('tls-migration', 'prepare'), { nodes: 'each node' })}.`,
    },
  );
}

interface LocalFiles {
  /** PEM, as in the file. */
  readonly certificate: string;
  /** The trusted CA certificates. */
  readonly authorities: string;
}

function acceptEachOther({ certificate, authorities }: LocalFiles, other: RotationReport): boolean {
  const peerCertificate = other.certificates.find(({ role }) => role === 'peer')?.certificate ?? '';
  // An unreadable certificate is unknown, which is no reason to refuse.
  if (peerCertificate === '') return true;
  const trusted = other.trusted.flatMap((file) => file.authorities);
  const issuers = readCertificates(authorities).filter(({ x509 }) =>
    chainsTo(certificate, x509.toString()),
  );
  return (
    chainsTo(peerCertificate, authorities) &&
    issuers.some(({ fingerprint }) => trusted.includes(fingerprint))
  );
}
