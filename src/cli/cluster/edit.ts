import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { z } from 'zod';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { readClusterRequests } from '../../etcd/membership/cluster-requests.ts';
import type { Invocation } from '../command.ts';
import { inCluster } from './cluster-session.ts';
import { requestSettingsChange } from './request-settings-change.ts';
import { flagChange } from './set-settings.ts';
import { refuseBlockedSize, setSize } from './set-size.ts';

const documentSchema = z.strictObject({
  size: z.literal([1, 3, 5, 7]),
  etcd: z
    .record(z.string().regex(/^[a-z][a-z0-9-]*$/), z.union([z.string(), z.number(), z.boolean()]))
    .nullable()
    .default(null),
});

/** The desired state of the cluster, as the operator edits it. */
interface ClusterSpec {
  readonly size: number;
  readonly etcd: EtcdSettings['flags'];
}

/** Opens the cluster's desired state in an editor, and requests the changes made there. */
export async function run(invocation: Invocation): Promise<number> {
  return inCluster(invocation, async (call) => {
    const { record } = await readClusterRequests(call.etcd, call.bounds);
    const before = { size: desiredSizeOf(record), etcd: lastRequestedSettings(record).flags };
    const after = await editSpec(before, editorIn(call.session.environment.env));
    const removed = Object.keys(before.etcd).filter((flag) => !(flag in after.etcd));
    const changes = Object.fromEntries([
      ...removed.map((flag) => [flag, '']),
      ...Object.entries(after.etcd).filter(([flag, value]) => before.etcd[flag] !== value),
    ]) as EtcdSettings['flags'];
    const isSame = after.size === before.size && Object.keys(changes).length === 0;
    if (isSame) invocation.terminal.out('Nothing was changed.\n');
    if (Object.keys(changes).length > 0) {
      if (after.size !== before.size) await refuseBlockedSize(after.size, call);
      await requestSettingsChange(await flagChange(changes, call), call);
    }
    if (after.size !== before.size) await setSize(after.size, call);
    return 0;
  });
}

const headerComment = `# The cluster spec. e2d shows a plan before it applies your changes.
# "size" is the number of members: 1, 3, 5 or 7. "etcd" holds flags for all members, without "--".
`;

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
    const path = join(directory, 'cluster.yaml');
    await writeFile(path, headerComment + stringify(before), { mode: 0o600 });
    await openEditor(path, editor);
    return parseDocument(await readFile(path, 'utf8'));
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

function parseDocument(text: string): ClusterSpec {
  try {
    const { size, etcd } = documentSchema.parse(parse(text));
    const flags = Object.entries(etcd ?? {}).map(([flag, value]) => [flag, String(value)]);
    return { size, etcd: Object.fromEntries(flags) };
  } catch (cause) {
    const first = cause instanceof z.ZodError ? cause.issues[0] : undefined;
    const why = first ? `${first.path.join('.') || 'document'}: ${first.message}` : textOf(cause);
    throw new E2dError(`The edited cluster spec is invalid (${why}). Nothing was changed.`, {
      code: 'E2D_NOT_CONFIRMED',
      remedy: 'Run the command again.',
      cause,
    });
  }
}
