import { resolve } from 'node:path';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { hostPort } from '../../base/config/address.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { defaultControlPort } from '../../base/config/control-config.ts';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import { address, file } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { OptionValues } from '../../base/config/options.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf } from '../own-flags.ts';

/** An e2d on another machine, with the PEM certificates and key needed to connect to it. */
export interface RemoteNode {
  readonly host: string;
  readonly port: number;
  readonly ca: Buffer;
  readonly certificate: Buffer;
  readonly key: Buffer;
}

/** The state directory of the local node, or a remote node. */
export type NodeAddress = string | RemoteNode;

/** Flags that let a command query a remote node instead of the local one. */
export const remoteFlags = {
  endpoint: option(address, {
    group: 'Remote node',
    help:
      'admin API address (--control-addr) of a node on another machine; requires --ca-cert, ' +
      '--client-cert and --client-key',
  }),
  'ca-cert': option(file, {
    group: 'Remote node',
    help: 'CA certificate (PEM) to verify the node',
  }),
  'client-cert': option(file, {
    group: 'Remote node',
    help: 'client certificate (PEM) with the organization e2d:viewers or e2d:operators',
  }),
  'client-key': option(file, { group: 'Remote node', help: 'private key of --client-cert' }),
};

/** Returns the node that a command targets. Throws `E2D_BAD_CONFIG` and `E2D_TLS_FILE`. */
export async function nodeAddressOf(
  invocation: Invocation,
  values: OptionValues,
  environment: HostEnvironment,
): Promise<NodeAddress> {
  const endpoint = commandFlag('endpoint', invocation) as ReturnType<typeof address.parse>;
  if (endpoint === undefined) return resolvePaths(values, environment).stateDir;
  const problems: string[] = [];
  if (endpoint.host === null) problems.push('--endpoint must include a host.');
  const needed = ['ca-cert', 'client-cert', 'client-key'] as const;
  const missing = needed.filter((name) => values[name] === undefined);
  if (missing.length > 0) {
    problems.push(`--endpoint also needs ${missing.map((name) => `--${name}`).join(', ')}.`);
  }
  if (problems.length > 0) throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
  const read = (name: (typeof needed)[number]) =>
    readTlsFile(resolve(environment.cwd, values[name] ?? ''));
  return {
    host: endpoint.host ?? '',
    port: endpoint.port ?? defaultControlPort,
    ca: await read('ca-cert'),
    certificate: await read('client-cert'),
    key: await read('client-key'),
  };
}

/** Names a node in a message: by its path, or by its host and port. */
export function formatNodeAddress(node: NodeAddress): string {
  return typeof node === 'string' ? node : hostPort(node.host, node.port);
}
