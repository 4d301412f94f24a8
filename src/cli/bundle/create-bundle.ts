import { shellQuote } from '../../../machines/shell-quote.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import type { addresses } from '../../base/config/kinds.ts';
import { loadValues } from '../../base/config/load-config.ts';
import type { BundleNode } from '../../tools/inspect-page/page/bundle-format.ts';
import { nodeAddressOf } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import { countOf, formatSize } from '../output/amounts.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';
import { listenForStop } from '../stop-signals.ts';
import { certificateProblems } from './certificate-flags.ts';
import { segmentBudget } from './collect-segments.ts';
import { localPart } from './local-part.ts';
import { withSegments } from './node-part.ts';
import { withPeers } from './peer-parts.ts';
import { remotePart } from './remote-part.ts';
import { nodeLines, nodeRecord } from './summary.ts';
import { encodeBundle, refuseExistingPath, writeBundle } from './write-bundle.ts';

/** An overloaded node answers slowly, and its logs are the ones that explain an incident. */
const defaultTimeoutMs = 15_000;

/**
 * Runs `e2d inspect --bundle`. Exits with 0 once the file is written, even if peers are missing.
 */
export async function createBundle(invocation: Invocation): Promise<number> {
  refuseConflictingFlags(invocation);
  const path = String(commandFlag('bundle', invocation));
  const isForced = isOn('force', invocation);
  await refuseExistingPath(path, isForced);
  const sinceMs = Number(commandFlag('since', invocation));
  const period = { createdAt: systemClock.wallTime().toISOString(), sinceMs };
  const nodes = await collect(invocation, sinceMs);
  // A signal must not leave the temporary file behind.
  const { stop, release } = listenForStop();
  const options = { isForced, signal: stop.graceful };
  const bytes = await writeBundle(path, encodeBundle(period, nodes), options).finally(release);
  const { out } = invocation.terminal;
  if (isOn('json', invocation) || commandFlag('format', invocation) === 'json') {
    const summary = { file: path, bytes, ...period, nodes: nodes.map(nodeRecord) };
    out(`${JSON.stringify(summary, null, 2)}\n`);
    return 0;
  }
  const withLogs = nodes.filter(({ segments }) => segments.length > 0).length;
  const coverage = `event logs of ${withLogs} of ${countOf(nodes.length, 'node')}`;
  const lines = [
    `Wrote ${path} (${formatSize(bytes)}) with ${coverage}.`,
    ...nodes.flatMap(nodeLines),
    `Show the timeline: e2d replay ${shellQuote(path)}`,
  ];
  out(`${lines.join('\n')}\n`);
  return 0;
}

async function collect(invocation: Invocation, sinceMs: number): Promise<readonly BundleNode[]> {
  const { command, flags } = invocation;
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  const problems = await certificateProblems(invocation, values);
  if (problems.length > 0) throw badConfig({ ...flags, problems }, helpOf(command));
  const node = await nodeAddressOf(invocation, values, environment);
  const hasTimeout = flags.given.some(({ option }) => option === 'timeout');
  const timeoutMs = hasTimeout ? Number(commandFlag('timeout', invocation)) : defaultTimeoutMs;
  const options = { sinceMs, timeoutMs };
  const first =
    typeof node === 'string'
      ? await localPart(node, values['etcd-extra-args'] ?? [], options)
      : await remotePart(node, options);
  const peers = commandFlag('peers', invocation) as ReturnType<typeof addresses.parse>;
  const parts = await withPeers(first, { ...options, values, addresses: peers });
  return Promise.all(parts.map((part) => withSegments(part, segmentBudget(parts.length))));
}

function refuseConflictingFlags(invocation: Invocation): void {
  const { command, flags } = invocation;
  const format = String(commandFlag('format', invocation));
  const isGiven = (name: string) => flags.given.some(({ option }) => option === name);
  const conflicts = [
    ...['watch', 'web'].filter((name) => isOn(name, invocation)),
    ...['chart', 'port'].filter(isGiven),
    ...(/^(mermaid|dot|svg)$/.test(format) ? [`format ${format}`] : []),
  ];
  const problems = flags.problems.concat(
    isGiven('bundle')
      ? conflicts.map((flag) => `--bundle writes a file, and cannot be used with --${flag}.`)
      : ['--since, --peers and --force need --bundle FILE.'],
    flags.given.findLast(({ option }) => option === 'bundle')?.text === '-'
      ? ['--bundle cannot write to standard output. Pass a file name.']
      : [],
  );
  if (problems.length > 0) throw badConfig({ ...flags, problems }, helpOf(command));
}
