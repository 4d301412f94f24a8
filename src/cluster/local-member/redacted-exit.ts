import type { Adoption } from '../../adapters/etcd/process/adopt.ts';
import type { EtcdProcess } from '../../adapters/etcd/process/etcd-process.ts';
import type { RunningEtcd } from '../../adapters/etcd/process/running-etcd.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { flagValueRedactor } from '../../base/config/redact.ts';
import { outdatedFlags } from '../tls-migration/outdated-flags.ts';

/**
 * Redacts the values of the extra flags from exit reasons. etcd prints the value of a flag that it
 * rejects, and it may be a secret (S20).
 */
export function withRedactedExit(etcd: RunningEtcd, extraArgs: readonly string[]): EtcdProcess {
  const redacted = flagValueRedactor(extraArgs);
  const exited = etcd.exited.then(({ reason: { sentence, evidence, ...reason }, ...exit }) => ({
    ...exit,
    reason: {
      ...reason,
      sentence: redacted(sentence),
      evidence: evidence === null ? null : redacted(evidence),
    },
  }));
  return {
    pid: etcd.pid,
    exited,
    stop: (options) => etcd.stop(options),
    release: () => etcd.release(),
    recordCompared: () => etcd.recordCompared(),
  };
}

/** Wraps an adopted etcd as an `EtcdProcess`, including the settings that it was started with. */
export function wrapAdoptedEtcd(
  { etcd, args }: Extract<Adoption, { kind: 'adopted' }>,
  config: Pick<NodeConfig, 'etcd' | 'tls' | 'urls'>,
): EtcdProcess {
  const outdated = outdatedFlags({ pid: etcd.pid, args }, config);
  const { settings: startedWith, isUncompared, fallback } = etcd.record;
  return {
    ...withRedactedExit(etcd, config.etcd.extraArgs),
    ...(outdated === null ? {} : { outdatedFlags: outdated }),
    ...(startedWith === undefined ? {} : { startedWith }),
    ...(fallback && { fallback }),
    ...(isUncompared ? { isUncompared } : {}),
  };
}
