import { resolve } from 'node:path';
import { WriteStream } from 'node:tty';
import type { StatusReport } from '../../../machines/status-report.ts';
import { locateEtcd } from '../../adapters/etcd/binaries/locate.ts';
import { progressLines } from '../../adapters/etcd/binaries/progress-lines.ts';
import { anySignal } from '../../base/clock/deadline.ts';
import { controlSocketOf } from '../../base/config/paths.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { FeedLine } from '../../tools/playground/feed.ts';
import { partitionBlocker } from '../../tools/playground/network.ts';
import { play } from '../../tools/playground/play.ts';
import { Playground, type PlaygroundOptions } from '../../tools/playground/playground.ts';
import { runStory } from '../../tools/playground/run-story.ts';
import { removeStaleSandboxes } from '../../tools/playground/sandbox.ts';
import { stories } from '../../tools/playground/stories.ts';
import type { ScriptName } from '../../tools/playground/story-names.ts';
import { scriptNames } from '../../tools/playground/story-names.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { etcdSearch } from '../etcd/search.ts';
import { commandFlag } from '../own-flags.ts';
import { isStatusReport } from '../status/report-shape.ts';
import { listenForHangUp, listenForStop } from '../stop-signals.ts';

/** A script needs a leader, and enough other nodes to keep quorum without it. */
const minScriptNodes = 3;

type StartPlayground = (onFeed: (line: FeedLine) => void) => Promise<Playground>;

export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  const script = scriptNames.find((name) => name === commandFlag('script', invocation));
  const { stop, release } = listenForStop();
  // Closing the terminal must not leave a cluster running.
  const hangUpListener = listenForHangUp();
  const { hangUp } = hangUpListener;
  const signal = anySignal([stop.graceful, hangUp.signal]);
  try {
    // This also validates the flags before anything else happens.
    const search = await etcdSearch(invocation, signal, { isOfNode: false });
    if (script === 'list') return listScripts(terminal.out);
    const size = Number(commandFlag('nodes', invocation));
    const given = commandFlag('keep', invocation);
    const keep = typeof given === 'string' ? resolve(given) : null;
    if (script !== undefined && size < minScriptNodes) throw tooFewNodesError(size);
    if (script !== undefined && keep !== null) throw keepWithScriptError();
    const screen = script === undefined ? requireTerminal() : null;
    const { dir } = await locateEtcd({
      ...search,
      onProgress: progressLines({ isTerminal: terminal.errIsTerminal, write: terminal.err }),
    });
    for (const directory of removeStaleSandboxes())
      terminal.err(`Removed the leftover directory ${directory}.\n`);
    const start = playgroundStarter(dir, { size, keep });
    if (screen !== null) {
      const isTerminalOpen = await play({ start, signal, ...screen });
      if (!isTerminalOpen) hangUp.abort('SIGHUP');
      return 0;
    }
    return await runScripts(script ?? 'all', { start, signal, out: terminal.out });
  } finally {
    release();
    hangUpListener.release();
  }
}

function listScripts(out: (text: string) => void): number {
  const width = Math.max(...stories.map(({ name }) => name.length));
  for (const { name, summary } of stories) out(`${name.padEnd(width)}  ${summary}\n`);
  out(`${'all'.padEnd(width)}  Run all scripts in order.\n`);
  return 0;
}

function tooFewNodesError(size: number): E2dError {
  return new E2dError(`--script needs at least ${minScriptNodes} nodes, but --nodes is ${size}.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: 'Omit --nodes, or set it to 3 or 5.',
  });
}

interface ScriptOptions {
  readonly start: StartPlayground;
  readonly signal: AbortSignal;
  readonly out: (text: string) => void;
}

async function runScripts(
  script: ScriptName,
  { start, signal, out }: ScriptOptions,
): Promise<number> {
  const blocker = partitionBlocker();
  const print = (line: string) => out(`${line}\n`);
  let failed = 0;
  try {
    for (const story of stories.filter(({ name }) => script === 'all' || script === name)) {
      if (story.needsCuts && blocker !== null) {
        print(`Cannot run the script ${story.name} on this machine. ${blocker}`);
        if (script !== 'all') failed += 1;
      } else if (!(await runStory(story, { start, print, signal }))) failed += 1;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new E2dError(`The script was interrupted by ${String(signal.reason)}.`, {
      code: 'E2D_INTERRUPTED',
      cause: error,
    });
  }
  return failed === 0 ? 0 : 1;
}

/** Returns the terminal's streams. Throws `E2D_NO_TERMINAL` if there is no usable terminal. */
function requireTerminal() {
  const { stdin: input, stdout: output } = process;
  if (input.isTTY === true && output.isTTY === true && process.env['TERM'] !== 'dumb') {
    return {
      input,
      output: new WriteStream(output.fd),
      // A terminal reports size 0 if its size was never set.
      size: () => ({ columns: output.columns || 80, rows: output.rows || 24 }),
      colour: (process.env['NO_COLOR'] ?? '') === '',
    };
  }
  throw new E2dError('The interactive playground needs a terminal.', {
    code: 'E2D_NO_TERMINAL',
    remedy: 'Run it in a terminal, or run a script: "e2d playground --script kill-leader".',
  });
}

function keepWithScriptError(): E2dError {
  return new E2dError(
    '--keep cannot be used with --script, because a script uses a temporary cluster.',
    {
      code: 'E2D_BAD_CONFIG',
      remedy: 'Omit --keep or --script.',
    },
  );
}

function playgroundStarter(
  etcdBinDir: string,
  cluster: Pick<PlaygroundOptions, 'size' | 'keep'>,
): StartPlayground {
  const main = process.argv[1];
  if (main === undefined) throw new Error('cannot determine the path of the e2d binary');
  return (onFeed) =>
    Playground.start({
      ...cluster,
      program: [process.execPath, ...process.execArgv, main],
      etcdBinDir,
      environment: plainEnvironment(),
      askStatus,
      onFeed,
    });
}

/** Returns the environment without the variables that would configure the nodes or their etcd. */
function plainEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(E2D|ETCD|ETCDCTL)_/.test(name)),
  );
}

async function askStatus(stateDir: string, timeoutMs: number): Promise<StatusReport> {
  const report = await askNode(controlSocketOf(stateDir), { method: 'status' }, { timeoutMs });
  if (isStatusReport(report)) return report;
  throw new E2dError(`The e2d at ${stateDir} returned its status in an unknown format.`, {
    code: 'E2D_CONTROL_MISMATCH',
  });
}
