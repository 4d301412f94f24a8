import { z } from 'zod';
import { callApi } from './api.ts';
import { run } from './commands.ts';
import type { Namespace } from './namespace.ts';
import { nodeRoot, onNode } from './nodes.ts';
import { storageClassName } from './volumes.ts';

const claimSchema = z.object({
  spec: z.object({ resources: z.object({ requests: z.object({ storage: z.string() }) }) }),
});

/**
 * A volume that really fills, because it is a tmpfs. With several nodes, it stands in for a network
 * disk. Its methods do what a storage driver would.
 */
export class SizedVolume {
  readonly #namespace: Namespace;
  readonly #claim: string;
  readonly #nodes: readonly string[];
  readonly #name: string;
  readonly #path: string;

  constructor(namespace: Namespace, claim: string, nodes: readonly string[]) {
    this.#namespace = namespace;
    this.#claim = claim;
    this.#nodes = nodes;
    this.#name = `${namespace.name}-${claim}`;
    this.#path = `/var/lib/volumes/${this.#name}`;
  }

  /** Creates the volume for a claim that does not exist yet. `size` is like `512Mi`. */
  async create(size: string): Promise<void> {
    const options = `size=${size.replace('i', '')},mode=755`;
    await this.#onItsNodes(
      `mkdir -p ${this.#path}; mount -t tmpfs -o ${options} tmpfs ${this.#path}`,
    );
    const onNodes = { key: 'kubernetes.io/hostname', operator: 'In', values: this.#nodes };
    await callApi('POST', '/api/v1/persistentvolumes', {
      metadata: { name: this.#name },
      spec: {
        storageClassName,
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: size },
        claimRef: { name: this.#claim, namespace: this.#namespace.name },
        local: { path: this.#path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNodes] }] } },
      },
    });
  }

  /** Takes all free space. */
  async fill(): Promise<void> {
    const isInUse = `[ -e ${this.#path}/etcd ]`;
    await this.#onItsNodes(`${isInUse} && cat /dev/zero > ${this.#path}/filler || true`);
  }

  /** Grows to the size that the claim asks for. */
  async expand(): Promise<void> {
    const path = `/api/v1/namespaces/${this.#namespace.name}/persistentvolumeclaims/${this.#claim}`;
    const { storage } = claimSchema.parse(await callApi('GET', path)).spec.resources.requests;
    await this.#onItsNodes(`mount -o remount,size=${storage.replace('i', '')} ${this.#path}`);
  }

  /** Moves the files that the volume has on one node to its other nodes. */
  async moveFrom(node: string): Promise<void> {
    for (const other of this.#nodes.filter((one) => one !== node)) {
      const [from, to] = [node, other].map((one) => `${nodeRoot(one)}${this.#path}`);
      await run(['cp', '--archive', '--sparse=always', `${from}/.`, `${to}/`]);
    }
    // A returning kubelet may restart its old pod, which must not find a second copy of the data.
    await run(['find', `${nodeRoot(node)}${this.#path}/`, '-mindepth', '1', '-delete']);
  }

  async delete(): Promise<void> {
    await this.#namespace.kubectl('delete', 'pv', this.#name, '--wait=false');
    await this.#onItsNodes(`umount --lazy ${this.#path}; rmdir ${this.#path}`);
  }

  async #onItsNodes(script: string): Promise<void> {
    for (const node of this.#nodes) await onNode(node, script);
  }
}
