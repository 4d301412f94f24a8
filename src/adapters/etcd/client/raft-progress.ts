import { z } from 'zod';
import type { RaftProgress } from '../../../../machines/facts.ts';
import type { EndpointTls } from './connection.ts';
import type { CallOptions } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { readText } from './read-text.ts';

const variablesSchema = z.object({
  'raft.status': z.object({
    id: z.string(),
    lead: z.string(),
    commit: z.int(),
    progress: z.record(z.string(), z.object({ match: z.int() })),
  }),
});

/**
 * Reads each member's match index from the leader. etcd has no RPC for this, but has published the
 * raft status at `/debug/vars` on its client port since before 3.4.
 * @throws EtcdError `not-leader` if the member is not the leader.
 */
export async function readRaftProgress(
  url: string,
  tls: EndpointTls | undefined,
  options: CallOptions = {},
): Promise<RaftProgress> {
  const text = await readText(`${url}/debug/vars`, tls, options);
  const { id, lead, commit, progress } = parse(text, url);
  if (id !== lead) throw new EtcdError('not-leader', `The member at ${url} is not the leader.`);
  const match = Object.entries(progress).map(([member, entry]) => [member, entry.match] as const);
  return { commit, match: Object.fromEntries(match) };
}

function parse(text: string, url: string) {
  try {
    return variablesSchema.parse(JSON.parse(text))['raft.status'];
  } catch (error) {
    throw new EtcdError('unexpected-answer', `${url} did not report Raft progress.`, error);
  }
}
