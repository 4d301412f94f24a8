import { mkdir, readdir, rename } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import { givenFlags } from '../../adapters/etcd/flags/given-flags.ts';
import { flagValue } from '../../adapters/etcd/process/adopt.ts';
import { commandLines } from '../../adapters/etcd/process/proc.ts';
import { startedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { isTaken } from '../../base/files/exists.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { isAtOrAbove } from '../../base/files/mounts.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { readText } from '../../base/files/text.ts';
import { urlsIn } from '../adoption/differences.ts';
import { manifestDirectory } from '../adoption/supervisor.ts';
import { memberFromFlags, type UnmanagedMember } from './member.ts';

const securitySchema = z
  .object({ runAsUser: z.int().optional(), runAsGroup: z.int().optional() })
  .nullish();

const containerSchema = z.object({
  image: z.string().default(''),
  command: z.array(z.string()).default([]),
  args: z.array(z.string()).default([]),
  env: z.array(z.object({ name: z.string(), value: z.string().default('') })).default([]),
  volumeMounts: z
    .array(z.object({ name: z.string(), mountPath: z.string(), subPath: z.string().default('') }))
    .default([]),
  securityContext: securitySchema,
});

const podSchema = z.object({
  spec: z.object({
    containers: z.array(containerSchema),
    volumes: z
      .array(z.object({ name: z.string(), hostPath: z.object({ path: z.string() }).optional() }))
      .default([]),
    securityContext: securitySchema,
  }),
});

/** A container of a static pod, which runs or which a restore has stopped. */
export interface PodContainer {
  /** Where the kubelet reads the manifest. */
  readonly path: string;
  /** The name of its binary. */
  readonly program: string;
  readonly args: readonly string[];
  readonly container: z.infer<typeof containerSchema>;
  readonly spec: z.infer<typeof podSchema>['spec'];
}

/** Returns where a restore keeps a manifest from the kubelet. */
export function stoppedPathOf(path: string): string {
  return join(dirname(dirname(path)), 'stopped-by-e2d', basename(path));
}

/** Reads the pods in the directory of `manifest`. Like the kubelet, it skips invalid files. */
export async function readStaticPods(manifest: string | null): Promise<readonly PodContainer[]> {
  const directory = manifest === null ? manifestDirectory : dirname(manifest);
  const stopped = dirname(stoppedPathOf(join(directory, 'any')));
  const lists = await Promise.all([directory, stopped].map((one) => readdir(one).catch(() => [])));
  const names = [...new Set(lists.flat())].filter((name) => !name.startsWith('.')).sort();
  const pods = await Promise.all(names.map((name) => readPod(join(directory, name))));
  return pods.flat();
}

async function readPod(path: string): Promise<readonly PodContainer[]> {
  const pod = await readText(path)
    .catch(() => readText(stoppedPathOf(path)))
    .then((text) => podSchema.parse(parse(text, { logLevel: 'error' })))
    .catch(() => null);
  if (pod === null) return [];
  return pod.spec.containers.map((container) => {
    const variables = new Map(container.env.map(({ name, value }) => [name, value]));
    const [binary = '', ...args] = [...container.command, ...container.args].map((word) =>
      word.replace(/\$\((\w+)\)/g, (all, name: string) => variables.get(name) || all),
    );
    return { path, program: basename(binary), args, container, spec: pod.spec };
  });
}

/** Describes the member that a container runs. Null if it is no etcd with data on the host. */
export async function memberOfPod(pod: PodContainer): Promise<UnmanagedMember | null> {
  const { path, program, args, container, spec } = pod;
  if (program !== 'etcd') return null;
  const environment = container.env.map(({ name, value }) => `${name}=${value}`);
  const version = /:v?(3\.\d+\.\d+)/.exec(container.image)?.[1] ?? null;
  const hostPath = (inside: string) => hostPathIn(pod, inside) ?? resolve('/', inside);
  const file = startedFlags([program, ...args], environment).get('config-file');
  const fileText = file ? await readText(hostPath(file)).catch(() => null) : null;
  if (file && fileText === null) return null;
  const { flags } = givenFlags({ args, environment, fileText }, { version, contains: () => true });
  if (hostPathIn(pod, flags.get('data-dir') ?? '') === null) return null;
  const { runAsUser = 0, runAsGroup = 0 } = {
    ...spec.securityContext,
    ...container.securityContext,
  };
  return memberFromFlags(flags, hostPath, {
    owner: { uid: runAsUser, gid: runAsGroup },
    version,
    binDir: null,
    supervisor: { kind: 'manifest', path },
  });
}

function hostPathIn({ container, spec }: PodContainer, path: string): string | null {
  const inside = resolve('/', path);
  const [mount] = container.volumeMounts
    .filter(({ mountPath }) => isAtOrAbove(resolve('/', mountPath), inside))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const source = spec.volumes.find(({ name }) => name === mount?.name)?.hostPath?.path;
  if (mount === undefined || source === undefined) return null;
  return resolve(source, mount.subPath, relative(mount.mountPath, inside));
}

const controlPlane = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

/** Returns the manifests of the control plane, unless its API server uses another etcd. */
export function controlPlaneOf(
  member: UnmanagedMember,
  pods: readonly PodContainer[],
): readonly string[] {
  const usesMember = ({ args }: PodContainer) =>
    urlsIn(flagValue(args, 'etcd-servers')).some((url) => member.clientUrls.includes(url));
  const isItsOwn = member.supervisor.kind === 'manifest' || pods.some(usesMember);
  const found = pods.filter(({ program }) => isItsOwn && controlPlane.includes(program));
  return [...new Set(found.map(({ path }) => path))];
}

/** Takes a manifest from the kubelet, which then stops the pod, also across a reboot. */
export async function withdrawManifest(path: string): Promise<void> {
  if (!(await isTaken(path))) return;
  await mkdir(dirname(stoppedPathOf(path)), { recursive: true, mode: 0o700 });
  await moveDurably(path, stoppedPathOf(path));
}

/** Gives a manifest back to the kubelet, unless a new one has taken its place. */
export async function returnManifest(path: string): Promise<void> {
  if (!(await isTaken(path))) await moveDurably(stoppedPathOf(path), path).catch(nullIfMissing);
}

async function moveDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncDirectory(dirname(to));
  await syncDirectory(dirname(from));
}

/** Returns the programs of these manifests that still run. Their flags may have been edited. */
export async function runningPrograms(paths: readonly string[]): Promise<readonly string[]> {
  const pods = (await Promise.all(paths.map(readPod))).flat();
  const running = new Set<string>();
  for await (const { args } of commandLines()) {
    const program = basename(args[0] ?? '');
    const isOf = (pod: PodContainer) =>
      pod.program === program &&
      2 * pod.args.filter((word) => args.includes(word)).length >= pod.args.length;
    if (pods.some(isOf)) running.add(program);
  }
  return [...running];
}
