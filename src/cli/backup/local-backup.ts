import { z } from 'zod';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { askLocalStatus, controlAddressOf } from '../client/ask-reports.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, namesExternalEtcd } from '../own-flags.ts';
import { endpointsOfService } from './external-etcd.ts';

const timeoutMs = 5_000;
/** Each group is taken whole or not at all, so that a certificate never gets another's key. */
const credentialGroups = [
  { options: ['ca-cert'], variables: ['ETCDCTL_CACERT'] },
  { options: ['client-cert', 'client-key'], variables: ['ETCDCTL_CERT', 'ETCDCTL_KEY'] },
  { options: ['etcd-user', 'etcd-password-file'], variables: ['ETCDCTL_USER'] },
] as const;
/** Earlier versions do not report these. */
const storeSchema = z.object({ etcdOptions: z.record(z.string(), z.string()).default({}) });

/**
 * If an `e2d backup` runs in the state directory, this adds the flags that reach its etcd and its
 * backup store. S22: a command that names another etcd gets none of them.
 */
export async function withLocalBackup(invocation: Invocation): Promise<Invocation> {
  const { command, flags } = invocation;
  const isGiven = (name: string) => flags.given.some(({ option }) => option === name);
  if (flags.problems.length > 0 || ['host', 'client-addr'].some(isGiven)) return invocation;
  const environment = realHostEnvironment();
  const request = { help: helpOf(command), flags, isOfNode: !namesExternalEtcd(invocation) };
  const values = await loadValues(request, environment);
  const { stateDir } = resolvePaths(values, environment);
  // If a node refuses to answer, the command reports that when it needs the node.
  const running = (await askLocalStatus(stateDir).catch(() => null))?.backupOnly;
  const endpoints = running?.endpoints ?? endpointsOfService(stateDir, environment);
  if (endpoints === undefined) return invocation;
  const named = (commandFlag('etcd-endpoints', invocation) as string | undefined)?.split(',') ?? [];
  if (!named.every((url) => endpoints.map(addressOf).includes(addressOf(url)))) return invocation;
  const answer =
    running && (await askNode(controlAddressOf(stateDir), { method: 'store' }, { timeoutMs }));
  const { etcdOptions = {} } = storeSchema.safeParse(answer).data ?? {};
  const credentials = credentialGroups
    .filter(({ options }) => options.every((name) => values[name] === undefined))
    .filter(({ variables }) => variables.every((name) => !environment.env[name]))
    .flatMap(({ options }) => options.map((name) => [name, etcdOptions[name]] as const));
  const implied = [
    ['etcd-endpoints', endpoints.join()] as const,
    ['state-dir', stateDir] as const,
    ...credentials,
  ].flatMap(([option, text]) =>
    text === undefined || isGiven(option)
      ? []
      : { option, origin: `--${option}`, text, isImplied: true },
  );
  return { ...invocation, flags: { ...flags, given: [...implied, ...flags.given] } };
}

function addressOf(url: string): string {
  return url.replace(/^https?:\/\/|\/$/g, '');
}
