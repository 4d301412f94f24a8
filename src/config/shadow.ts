import { relative } from 'node:path';
import type { NodeConfig } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { Paths } from './paths.ts';
import type { MutableFindings } from './raw-values.ts';
import type { Origins } from './values.ts';

/** A regular e2d on the same machine uses the default gossip port. */
const gossipPort = 7983;

/** Gives a shadow (`--observe`) its own gossip port, unless an operator has set one. */
export function withShadowDefaults(values: OptionValues, origins: Origins): OptionValues {
  if (!values.observe || origins.has('gossip-addr')) return values;
  return { ...values, 'gossip-addr': { host: null, port: gossipPort } };
}

/** Reports a shadow that would write into the data dir of another manager's etcd. */
export function checkShadow(
  { observe }: OptionValues,
  { dataDir, stateDir }: Paths,
  { problems }: MutableFindings,
): void {
  if (!observe || relative(dataDir, stateDir).startsWith('..')) return;
  problems.push(
    `--observe needs a --state-dir outside ${dataDir}, because it must not write there. For ` +
      'example, use --state-dir /var/lib/e2d-observe.',
  );
}

/**
 * Returns the configuration of a shadow, without anything that would make other nodes rely on it.
 * Its gossip label is one that an operator cannot give to a regular node.
 */
export function asShadow(config: NodeConfig): NodeConfig {
  return {
    ...config,
    gossipLabel: `observes/${config.gossipLabel ?? ''}`,
    // Some discovery methods write to their source.
    discovery: { methods: [], doToken: null },
    snapshots: null,
    kubernetesService: null,
    onExit: 'keep-etcd',
  };
}
