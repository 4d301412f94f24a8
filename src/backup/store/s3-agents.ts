import type { Agent } from 'node:http';
import type { AgentOptions } from 'node:https';
import { rootCertificates } from 'node:tls';
import { textOf } from '../../errors/e2d-error.ts';
import { unusableTlsFile } from '../../errors/tls-file.ts';
import { decodePem } from '../../files/pem-file.ts';
import { readFile } from './limited-files.ts';
import type { S3Settings } from './store-settings.ts';

interface Agents {
  readonly httpAgent?: Agent;
  readonly httpsAgent?: Agent | AgentOptions;
}

/** Creates the HTTP agents for a service that needs its own CA or proxy. */
export async function agentsFor({ caCertFile, proxy }: S3Settings): Promise<Agents> {
  const trust = caCertFile === undefined ? {} : { ca: await readCaCertificates(caCertFile) };
  if (proxy === undefined) return caCertFile === undefined ? {} : { httpsAgent: trust };
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  const agent = new HttpsProxyAgent(proxy, { keepAlive: true, ...trust });
  // The constructor's options apply to the proxy connection. These apply to the service behind it.
  Object.assign(agent.options, trust);
  return { httpAgent: agent, httpsAgent: agent };
}

async function readCaCertificates(path: string): Promise<string[]> {
  try {
    return [...rootCertificates, decodePem(await readFile(path)).toString()];
  } catch (cause) {
    throw unusableTlsFile(path, textOf(cause), cause);
  }
}
