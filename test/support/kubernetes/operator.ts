import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { type CommandResult, callE2d } from '../call-e2d.ts';
import { type KubernetesObject, type Manifest, parseResponse } from './api-client.ts';
import { kubernetesBinary } from './binaries.ts';
import type { ControlPlane } from './control-plane.ts';

/** Selects a field by its name, or an element of a list by some of its fields. */
export type Step = string | Readonly<Record<string, string>>;

function slotOf(parent: object, step: Step): string | number {
  if (typeof step === 'string') return step;
  const list = parent as Record<string, unknown>[];
  const index = list.findIndex((one) =>
    Object.entries(step).every(([name, id]) => one[name] === id),
  );
  return index < 0 ? list.length : index;
}

export function read(object: unknown, ...path: readonly Step[]): unknown {
  return path.reduce((parent, step) => parent && Object(parent)[slotOf(parent, step)], object);
}

/** Changes an object in place. Undefined removes the field or the element. */
export function write(object: object, [step = '', ...rest]: readonly Step[], value: unknown): void {
  const [parent, slot] = [object as Record<string | number, unknown>, slotOf(object, step)];
  if (rest.length > 0) {
    if (parent[slot] === undefined && value === undefined) return;
    parent[slot] ??= typeof rest[0] === 'string' ? {} : [];
    write(Object(parent[slot]), rest, value);
  } else if (value === undefined && Array.isArray(object)) object.splice(Number(slot), 1);
  else parent[slot] = structuredClone(value);
}

/** Does what a person at a terminal does: edits objects, runs e2d, and pastes what it prints. */
export class Operator {
  readonly plane: ControlPlane;
  readonly #query: string;

  /** `name` is the field manager, which e2d shows as the writer. */
  constructor(plane: ControlPlane, name = 'person') {
    this.plane = plane;
    this.#query = `?fieldManager=${name}`;
  }

  async revision(): Promise<string> {
    const schema = z.object({ metadata: z.object({ resourceVersion: z.string() }) });
    // Without a selector or a version, a list with a limit is as recent as etcd.
    const response = await this.plane.api.send('GET', '/api/v1/namespaces?limit=1');
    return parseResponse(response, schema).metadata.resourceVersion;
  }

  get(target: Manifest): Promise<KubernetesObject> {
    return this.until(target, () => true);
  }

  until(
    target: Manifest,
    isReady: (object: KubernetesObject) => unknown,
  ): Promise<KubernetesObject> {
    return this.plane.waitUntil(
      `${target.kind} ${target.metadata.name} has ${isReady}`,
      async () => {
        const object = await this.plane.api.get(target);
        return object !== null && Boolean(isReady(object)) && object;
      },
    );
  }

  async isGone(target: Manifest): Promise<void> {
    const what = `${target.kind} ${target.metadata.name} is gone`;
    await this.plane.waitUntil(what, async () => (await this.plane.api.get(target)) === null);
  }

  /** Like `kubectl create`. Server-side apply reads YAML, which cannot hold every character. */
  async create(body: Manifest): Promise<void> {
    const path = (await this.plane.api.pathOf(body)).replace(/\/[^/]+$/, this.#query);
    const response = await this.plane.api.request('POST', path, { body });
    parseResponse(response, z.unknown());
  }

  /** Like `kubectl edit`. */
  async edit(
    target: Manifest,
    change: (object: KubernetesObject) => void,
    subresource = '',
  ): Promise<void> {
    const path = `${await this.plane.api.pathOf(target)}${subresource}${this.#query}`;
    const response = await this.plane.waitUntil('no other write interferes', async () => {
      const body = await this.get(target);
      change(body);
      const answer = await this.plane.api.request('PUT', path, { body });
      return answer.status !== 409 && answer;
    });
    parseResponse(response, z.unknown());
  }

  set(target: Manifest, path: readonly Step[], value: unknown): Promise<void> {
    return this.edit(
      target,
      (object) => write(object, path, value),
      path[0] === 'status' ? '/status' : '',
    );
  }

  /** Returns the period of some writes, as `e2d undo` takes it. */
  async periodOf(writes: () => Promise<unknown>): Promise<string> {
    const from = await this.revision();
    await writes();
    return `${from}..${await this.revision()}`;
  }

  /** e2d looks up a name such as `crd/NAME` in the backup, so this waits for that first. */
  async e2d(...args: readonly string[]): Promise<CommandResult> {
    await this.plane.isBackedUp();
    return callE2d(...args, ...this.plane.storeFlags, ...this.plane.etcdFlags, '--wait', '2m');
  }

  /** Runs a script in a shell that has only kubectl. */
  async paste(script: string): Promise<CommandResult> {
    const { directory } = this.plane;
    const PATH = dirname(kubernetesBinary('kubectl'));
    const env = { PATH, HOME: directory, KUBECONFIG: join(directory, 'admin.kubeconfig') };
    const shell = spawn('/bin/sh', ['-e'], { env, timeout: 120_000 });
    shell.stdin.end(script);
    const [out, err, [exit]] = await Promise.all([
      text(shell.stdout),
      text(shell.stderr),
      once(shell, 'exit'),
    ]);
    return { exit, out, err };
  }
}
