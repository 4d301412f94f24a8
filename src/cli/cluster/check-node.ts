import { z } from 'zod';
import { type Finding, warning } from '../../../machines/preflight/finding.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { LaunchPlan } from '../../cluster/local-member/host.ts';
import { controlAddressOf } from '../client/ask-reports.ts';
import { askNode } from '../client/control-client.ts';
import type { Terminal } from '../output/terminal.ts';
import type { QuorumConnection } from './cluster-session.ts';

const answerSchema = z.object({
  findings: z
    .array(
      z.object({
        severity: z.enum(['blocker', 'warning']),
        cause: z.string(),
        remedy: z.string(),
        code: z.string().exactOptional(),
      }),
    )
    .nullable(),
});

const preflightTimeoutMs = 11 * 60_000;

/**
 * Runs the preflight in the node's e2d, because only it knows its flags, binaries and data. If it
 * is unreachable, the request proceeds: each node repeats these checks before it stops etcd.
 */
export async function checkNode(
  launches: LaunchPlan,
  { known: { address, report }, bounds }: QuorumConnection,
  terminal: Terminal,
): Promise<readonly Finding[]> {
  const name = report?.node.name ?? 'this node';
  const options = { timeoutMs: 30_000, signal: deadline(preflightTimeoutMs, bounds.signal) };
  try {
    for (let round = 0; ; round += 1) {
      const answer = await askNode(
        controlAddressOf(address),
        { method: 'preflight', launches },
        options,
      );
      const { findings } = answerSchema.parse(answer);
      if (findings !== null) return findings.map((finding) => withNodeName(name, finding));
      if (round === 0) terminal.err('Still checking. The node may be downloading etcd.\n');
    }
  } catch (error) {
    bounds.signal.throwIfAborted();
    if (!(error instanceof E2dError)) throw error;
    return [
      warning(
        `Cannot check the binary, flags and data on ${name}: ${error.message.replace(/\.?$/, '.')}`,
        'Each node with a current e2d checks them before it stops its etcd.',
      ),
    ];
  }
}

/** Scripts expect this default code, because `--wait` used it for such problems after a restart. */
function withNodeName(name: string, finding: Finding): Finding {
  const cause = `Preflight on ${name}: ${finding.cause}`;
  return { ...finding, cause, code: finding.code ?? 'E2D_SETTINGS_REFUSED' };
}
