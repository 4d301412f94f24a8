import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { readText } from '../../base/files/text.ts';
import type { Invocation } from '../command.ts';
import { inCluster } from './cluster-session.ts';
import { requestSettingsChange } from './request-settings-change.ts';
import { flagChange } from './set-settings.ts';
import { refuseBlockedSize, setSize } from './set-size.ts';
import {
  type ClusterSpec,
  changedFlags,
  diffSpecs,
  formatSpec,
  invalidSpecError,
  parseSpec,
  specFileName,
} from './spec-text.ts';

/** Opens the cluster's desired state in an editor, and requests the changes made there. */
export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async (call) => {
    const { record } = await readClusterRequests(call.etcd, call.bounds);
    const before = { size: desiredSizeOf(record), etcd: lastRequestedSettings(record).flags };
    const after = await editSpec(before, editorIn(call.session.environment.env));
    const diff = diffSpecs(before, after);
    const lines =
      diff.length > 0 ? ['Changes to the cluster spec:', ...diff] : ['Nothing was changed.'];
    invocation.terminal.out(`${lines.join('\n')}\n`);
    const changes = changedFlags(before, after);
    if (Object.keys(changes).length > 0) {
      if (after.size !== before.size) await refuseBlockedSize(after.size, call);
      await requestSettingsChange(await flagChange(changes, call), call);
    }
    if (after.size !== before.size) await setSize(after.size, call);
    return 0;
  });
}

/** An editor named by the user may work without a terminal, but `vi` would hang. */
function editorIn(env: Readonly<Record<string, string | undefined>>): string {
  const named = env['VISUAL'] || env['EDITOR'];
  if (named) return named;
  if (process.stdin.isTTY && process.stdout.isTTY) return 'vi';
  throw new E2dError('Cannot open an editor without a terminal. Nothing was changed.', {
    code: 'E2D_NOT_CONFIRMED',
    remedy: 'Use "e2d cluster set", or set EDITOR to a command that needs no terminal.',
  });
}

async function editSpec(before: ClusterSpec, editor: string): Promise<ClusterSpec> {
  const directory = await mkdtemp(join(tmpdir(), 'e2d-edit-'));
  try {
    const path = join(directory, specFileName);
    await writeFile(path, formatSpec(before), { mode: 0o600 });
    await openEditor(path, editor);
    const text = await readText(path).catch((cause) => {
      throw invalidSpecError([`Cannot read ${specFileName}: ${textOf(cause)}.`]);
    });
    return parseSpec(text, before);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** The editor may be a command with arguments, such as `code --wait`. */
async function openEditor(path: string, editor: string): Promise<void> {
  const child = spawn('sh', ['-c', `${editor} "$1"`, 'sh', path], { stdio: 'inherit' });
  const code = await new Promise((done, fail) => {
    child.once('error', fail);
    child.once('exit', done);
  });
  if (code === 0) return;
  throw new E2dError(`The editor (${editor}) exited with code ${code}. Nothing was changed.`, {
    code: 'E2D_NOT_CONFIRMED',
    remedy: 'Set EDITOR to another editor, or use "e2d cluster set".',
  });
}
