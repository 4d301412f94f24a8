import { resolve as resolvePath } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';
import { hostPort } from './address.ts';
import { tcpListeners } from './host-of.ts';
import { type ListenerRequest, resolve } from './hosts.ts';
import { type Listeners, overlaps } from './listeners.ts';
import type { RemoteControlConfig, TlsFiles } from './node-config.ts';
import type { MutableFindings } from './raw-values.ts';
import { reportUnreadable } from './tls-files.ts';
import { optionLabel } from './values.ts';

export const defaultControlPort = 7981;

/** The inputs from which the configuration of the remote admin API is derived. */
export interface ControlRequest
  extends Pick<ListenerRequest, 'values' | 'origins' | 'environment'> {
  readonly tls: TlsFiles | null;
  readonly listeners: Listeners | undefined;
}

/**
 * Decides the listen address of the remote admin API. Returns null if the API is off, or if there
 * is a problem, which is then added to the findings.
 */
export async function decideRemoteControl(
  request: ControlRequest,
  findings: MutableFindings,
): Promise<RemoteControlConfig | null> {
  const { values, origins, environment, tls, listeners } = request;
  const address = values['control-addr'];
  const apiCa = values['control-ca-cert'];
  if (address === undefined) {
    if (apiCa === undefined) return null;
    findings.warnings.push(
      say`${optionLabel('control-ca-cert', origins)} has no effect without ${option('control-addr')}.`,
    );
    return null;
  }
  const caCertFile = apiCa === undefined ? tls?.caCertFile : resolvePath(environment.cwd, apiCa);
  if (apiCa !== undefined && caCertFile !== undefined) {
    reportUnreadable(optionLabel('control-ca-cert', origins), caCertFile, {
      environment,
      findings,
    });
  }
  if (tls === null || caCertFile === undefined) {
    findings.problems.push(
      say`${optionLabel('control-addr', origins)} requires mutual TLS. Set ${{ action: 'tls-options' }}.`,
    );
    return null;
  }
  if (listeners === undefined) return null;
  const port = address.port ?? defaultControlPort;
  // Behind NAT, the advertised host cannot be bound.
  const host = address.host ?? values['listen-gossip-addr']?.host ?? listeners.host;
  const bind = await resolve(optionLabel('control-addr', origins), host, {
    ...request,
    findings,
  });
  if (bind === undefined) return null;
  const [first, ...otherHosts] = [...bind.listenIps, ...bind.absentIps];
  for (const ip of bind.listenIps) reportPortConflict({ host: ip, port }, request, findings);
  const others = otherHosts.length > 0 && { otherHosts };
  return { host: first, port, ...others, caCertFile, ...tls.server };
}

function reportPortConflict(
  api: { readonly host: string; readonly port: number },
  { origins, listeners }: ControlRequest,
  { problems }: MutableFindings,
): void {
  if (listeners === undefined) return;
  const { clientListen, peerListen } = listeners.urls;
  const used = [
    ['client-addr', tcpListeners(clientListen)],
    ['peer-addr', tcpListeners(peerListen)],
    ['gossip-addr', [listeners.gossip]],
  ] as const;
  const [name] = used.find(([, bound]) => bound.some((one) => overlaps(one, api))) ?? [];
  if (name === undefined) return;
  const option = origins.has(`listen-${name}`) ? (`listen-${name}` as const) : name;
  problems.push(
    `${optionLabel('control-addr', origins)} and ${optionLabel(option, origins)} both use ` +
      `${hostPort(api.host, api.port)}. Give them different ports.`,
  );
}
