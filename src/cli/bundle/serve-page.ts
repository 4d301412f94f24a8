import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { badConfig } from '../../config/bad-config.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { serveInspection } from '../inspect/web.ts';
import { helpOf, ownFlag, refuseBadFlags } from '../own-flags.ts';
import { listenForStop } from '../stop-signals.ts';
import { openBundle } from './open-bundles.ts';

/** Runs `e2d replay --web FILE`, which needs no running node. */
export async function serveBundlePage(invocation: Invocation): Promise<number> {
  const { command, flags, args, terminal } = invocation;
  refuseBadFlags(invocation);
  const refuse = (problem: string) => badConfig({ ...flags, problems: [problem] }, helpOf(command));
  const other = flags.given.find(({ option }) => !/^(web|port|verbose)$/.test(option));
  if (other !== undefined) throw refuse(`--web cannot be used with --${other.option}.`);
  const [path] = args;
  if (path === undefined || args.length > 1) throw refuse('--web takes one incident bundle.');
  if ((await openBundle(path)) === null) {
    throw new E2dError(`Cannot open ${path}: it is missing, unreadable or not a bundle.`, {
      code: 'E2D_BUNDLE_INVALID',
    });
  }
  const bundle = { name: basename(path), content: await readFile(path) };
  const { stop, release } = listenForStop();
  return serveInspection({
    ask: () => Promise.reject(new Error('This page shows a bundle, not a running node.')),
    bundle,
    port: Number(ownFlag('port', invocation) ?? 0),
    terminal,
    signal: stop.orderly,
  }).finally(release);
}
