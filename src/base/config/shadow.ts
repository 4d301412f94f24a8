import { relative } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';
import type { NodeConfig } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { Paths } from './paths.ts';
import type { MutableFindings } from './raw-values.ts';
import type { Origins } from './values.ts';

/** A regular e2d on the same machine uses the default gossip port. */
const gossipPort = 7983;

/** Gives a shadow (a node in observe mode, `--observe`) its own gossip port, unless one is set. */
export function withShadowDefaults(values: OptionValues, origins: Origins): OptionValues {
  if (!values.observe || origins.has('gossip-addr')) return values;
  return { ...values, 'gossip-addr': { host: null, port: gossipPort } };
}

/** Reports an observing node that would write into the data dir of another manager's etcd. */
export function checkShadow(
  { observe }: OptionValues,
  { dataDir, stateDir }: Paths,
  { problems }: MutableFindings,
): void {
  if (!observe || relative(dataDir, stateDir).startsWith('..')) return;
  problems.push(
    say`${option('observe')} needs a ${option('state-dir')} outside ${dataDir}, because ` +
      say`it must not write there. For example, use ${option('state-dir')} ` +
      '/var/lib/e2d-observe.',
  );
}

/**
 * Returns the configuration for observe mode, without anything that other nodes could rely on.
 * Its gossip label is one that an operator cannot give to a regular node.
 */
export function asShadow({ restoreFrom: _, ...config }: NodeConfig): NodeConfig {
  return {
    ...config,
    gossipLabel: `observes/${config.gossipLabel ?? ''}`,
    // Some discovery methods write to their source.
    discovery: { methods: [], doToken: null },
    snapshots: null,
    kubernetesService: null,
    answersLifecycleHooks: false,
    onExit: 'keep-etcd',
  };
}
