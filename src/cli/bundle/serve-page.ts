import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { badConfig } from '../../base/config/bad-config.ts';
import { openLogs } from '../../node/event-log/open-logs.ts';
import type { Invocation } from '../command.ts';
import { type RecordedFile, serveInspection } from '../inspect/web.ts';
import { commandFlag, helpOf, refuseBadFlags } from '../own-flags.ts';
import { listenForStop } from '../stop-signals.ts';
import { openBundles } from './open-bundles.ts';

/** Runs `e2d replay --web FILE...`, which needs no running node. */
export async function serveReplayPage(invocation: Invocation): Promise<number> {
  const { command, flags, args, terminal } = invocation;
  refuseBadFlags(invocation);
  const refuse = (problem: string) => badConfig({ ...flags, problems: [problem] }, helpOf(command));
  const other = flags.given.find(
    ({ option, isImplied }) => !isImplied && !/^(web|port|verbose)$/.test(option),
  );
  if (other !== undefined) throw refuse(`--web cannot be used with --${other.option}.`);
  if (args.length === 0) throw refuse('--web needs a bundle, an event log or a directory of logs.');
  const recorded = await readRecordedFiles(args);
  const { stop, release } = listenForStop();
  return serveInspection({
    ask: () => Promise.reject(new Error('This page shows recorded logs, not a running node.')),
    recorded,
    port: Number(commandFlag('port', invocation) ?? 0),
    terminal,
    signal: stop.graceful,
  }).finally(release);
}

/** Reads the bundles and event log segments at the paths. Throws if one of them is neither. */
export async function readRecordedFiles(paths: readonly string[]): Promise<RecordedFile[]> {
  const { bundles, sources } = await openBundles(paths);
  const runs = await openLogs(sources.filter((source) => typeof source === 'string'));
  const files = [
    ...bundles.map(({ path }) => path),
    ...runs.flatMap(({ segments }) => segments.map(({ file }) => file)),
  ];
  return Promise.all(
    files.map(async (path) => ({ name: basename(path), content: await readFile(path) })),
  );
}
