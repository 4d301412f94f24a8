import { asyncScheduler } from 'rxjs';
import { option } from '../../../machines/advice/wording.ts';
import { identityAtStart, withIdsOfData } from '../../../machines/lifecycle/identity-at-start.ts';
import { requestedVersions } from '../../../machines/rolling-restart/next-settings.ts';
import { findEtcd } from '../../adapters/etcd/binaries/find.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { inspectDataDir } from '../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { withClusterSettings } from '../../adapters/etcd/flags/cluster-settings.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { extraArgumentProblems } from '../../base/config/extra-arguments.ts';
import { missingAddress } from '../../base/config/missing-address.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import type { MutableFindings } from '../../base/config/raw-values.ts';
import { flagValueRedactor } from '../../base/config/redact.ts';
import { isCausedBy } from '../../base/errors/disk-errors.ts';
import { E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { readKeys } from '../../cluster/backup/open-snapshots.ts';
import { tlsProblems, tlsWarnings } from '../../cluster/certificates/check-tls.ts';
import { caKeyWarning, renewalTimes } from '../../cluster/certificates/renewal.ts';
import { markerLocationOf } from '../../cluster/disk/machine-marker.ts';
import { findWalDiskProblem, refuseFileAsWalDir } from '../../cluster/disk/wal-disk.ts';
import { EtcdSelector } from '../../cluster/local-member/etcd-selector.ts';
import { GossipKeys } from '../../cluster/peers/gossip-keys.ts';
import { parseFlags } from '../../cluster/rolling-restart/preflight/try-flags.ts';
import { checkMigrationStep } from '../../cluster/tls-migration/check-migration-step.ts';
import { readRemoteFiles } from '../../node/admin-api/remote-files.ts';

interface CheckContext {
  readonly findings: MutableFindings;
  /** Collects why etcd rejects `--etcd-extra-args`, without a remedy. */
  readonly flagRejections: string[];
  readonly signal: AbortSignal;
}

/** Runs the checks that a node makes after it has loaded its configuration, but only reads. */
export async function checkStart(config: NodeConfig, context: CheckContext): Promise<void> {
  const { problems, missing } = context.findings;
  const etcdChecks = config.observes ? [] : [checkWalDisk, checkIdentity, checkEtcd];
  for (const check of [
    checkAddresses,
    checkCertificates,
    checkAdminApiFiles,
    checkStoreCa,
    checkGossipKeys,
    checkBackupKeys,
    ...etcdChecks,
  ]) {
    try {
      await check(config, context);
    } catch (error) {
      context.signal.throwIfAborted();
      const isReported = missing.length > 0 && isCausedBy(error, ['ENOENT', 'EACCES', 'EISDIR']);
      if (!isReported) problems.push(textWithRemedy(error));
    }
  }
}

/** This is only a warning, so that a file can be checked before it is copied to its machine. */
async function checkAddresses(config: NodeConfig, { findings }: CheckContext): Promise<void> {
  const missing = await missingAddress(config);
  if (missing !== null) findings.warnings.push(missing);
}

async function checkCertificates(
  { tls, urls, caKeyFile }: NodeConfig,
  { findings }: CheckContext,
): Promise<void> {
  if (tls === null) return;
  const keyWarning = await caKeyWarning({ tls, caKeyFile });
  if (keyWarning !== null) findings.warnings.push(keyWarning);
  const renewable = await renewalTimes({ tls, caKeyFile }).catch(() => null);
  findings.warnings.push(...(await tlsWarnings(tls, urls, systemClock.wallTime())));
  const problems = await tlsProblems(tls, urls, systemClock.wallTime());
  for (const { code, path, sentence, remedy } of problems) {
    const isRenewed = code === 'expired' && renewable?.has(path) === true;
    if (isRenewed)
      findings.warnings.push(say`${sentence} e2d renews it at start with ${option('ca-key')}.`);
    else findings.problems.push(`${sentence} ${remedy}`);
  }
}

async function checkAdminApiFiles({ remoteControl, tls }: NodeConfig): Promise<void> {
  // The other files are those of etcd, which are already checked.
  if (remoteControl === null || remoteControl.caCertFile === tls?.caCertFile) return;
  await readRemoteFiles(remoteControl);
}

/** A start does not wait for this file (S19), but every backup fails without it. */
async function checkStoreCa({ snapshots }: NodeConfig): Promise<void> {
  const path = snapshots?.store.s3.caCertFile;
  if (path !== undefined && /^(s3|https):/.test(snapshots?.url ?? '')) await readTlsFile(path);
}

async function checkGossipKeys(config: NodeConfig, { findings }: CheckContext): Promise<void> {
  const log = { info: () => undefined, warn: () => undefined };
  const keys = await GossipKeys.open(config, { scheduler: asyncScheduler, log });
  findings.warnings.push(...(keys?.warnings() ?? []));
}

async function checkBackupKeys({ snapshots }: NodeConfig): Promise<void> {
  await readKeys(snapshots?.readKeyFiles ?? []);
}

async function checkWalDisk(config: NodeConfig, { findings }: CheckContext): Promise<void> {
  if (config.walDir === null) return;
  await refuseFileAsWalDir(config.walDir);
  // The caller may not be allowed to read the node's files.
  const found = await findWalDiskProblem(config, markerLocationOf(config)).catch(() => null);
  if (found !== null)
    findings.warnings.push(`${found.problem}. To start the node, ${found.remedy}.`);
}

/** Compares the name, address, size and TLS options with those that the member is known by. */
async function checkIdentity(config: NodeConfig, { findings }: CheckContext): Promise<void> {
  const { name, urls, requiredSize, dataDir, stateDir } = config;
  const { data } = await inspectDataDir(dataDir, 'for-reading', config.walDir);
  if (data.kind === 'unknown') {
    findings.warnings.push(`The options were not compared with this node's data: ${data.problem}.`);
    return;
  }
  const saved = await readIdentity(stateDir);
  const started = { name, peerUrl: urls.peerAdvertise, requiredSize, dataDir };
  const found = identityAtStart(started, saved && withIdsOfData(saved, data), data);
  if (found.kind === 'refused') findings.problems.push(say`${found.sentence} ${found.remedy}`);
  await checkMigrationStep(config);
}

/** Checks the flags with the etcd binary that a start would choose. It never downloads one. */
async function checkEtcd(config: NodeConfig, context: CheckContext): Promise<void> {
  const { findings, flagRejections, signal } = context;
  const identity = await readIdentity(config.stateDir).catch(() => null);
  const log = { info: () => undefined, warn: (text: unknown) => findings.warnings.push(`${text}`) };
  const findOnly = async (search: Parameters<typeof findEtcd>[0]) => {
    const { binaries } = await findEtcd(search);
    if (binaries !== null) return binaries;
    throw new E2dError('no matching etcd is installed.', { code: 'E2D_NOT_READY', remedy: '' });
  };
  const selector = new EtcdSelector(config, log, findOnly, async () => identity);
  const hasFlags = config.etcd.extraArgs.length > 0;
  try {
    await selector.find(signal, requestedVersions(identity));
  } catch (error) {
    if (!(error instanceof E2dError) || error.code !== 'E2D_NOT_READY') throw error;
    if (hasFlags) findings.warnings.push(notInstalledWarning);
    return;
  }
  const etcd = withClusterSettings(config.etcd, identity?.settings?.flags);
  // Flags that e2d refuses are already reported.
  if (!hasFlags || extraArgumentProblems(etcd.extraArgs, etcd.passEnv).length > 0) return;
  const binaries = await selector.binaries(signal, requestedVersions(identity)[0]);
  // S20: etcd repeats a value that it rejects.
  const redact = flagValueRedactor(config.etcd.extraArgs);
  for (const { cause } of await parseFlags({ binaries, ...etcd }, signal)) {
    flagRejections.push(redact(cause));
  }
}

const notInstalledWarning =
  say`The flags in ${option('etcd-extra-args')} were not checked, because etcd is not installed yet. Run ` +
  '"e2d etcd install" first.';
