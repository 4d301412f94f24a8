import type { KubernetesObject, Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { Operator, read, write } from '../../support/kubernetes/operator.ts';
import { group, manifest } from './accident-kinds.ts';
import type { Accident, Values } from './draw-accident.ts';

const finalizer = `${group}/held`;
const ownersAndDependents = [
  ...['deployments', 'statefulsets', 'daemonsets', 'replicasets', 'controllerrevisions'].map(
    (one) => ['/apis/apps/v1', one],
  ),
  ...['pods', 'services', 'persistentvolumeclaims'].map((one) => ['/api/v1', one]),
  ['/apis/batch/v1', 'jobs'],
  ['/apis/discovery.k8s.io/v1', 'endpointslices'],
];

export function withValues<T extends object>(object: T, values: Values): T {
  for (const [{ path }, value] of values) write(object, path, value);
  return object;
}

/** The objects of one random accident, in and around a namespace of its own. */
export class AccidentScene {
  readonly namespace: string;
  readonly operator: Operator;
  readonly target: Manifest;
  readonly selection: readonly string[];
  readonly #accident: Accident;
  readonly #others: readonly Manifest[];
  readonly #claims: readonly Manifest[];

  constructor(accident: Accident, plane: ControlPlane) {
    const { seed, kind, initial } = accident;
    this.#accident = accident;
    this.namespace = `random-${seed}-x`;
    this.operator = new Operator(plane, `person-${seed}`);
    this.target = withValues(this.#place(kind.manifest), initial);
    this.selection = this.#named(kind.selection ?? ['--namespace', 'OWN']);
    this.#others = (kind.others ?? []).map((one) => this.#place(one));
    this.#claims = (kind.claims ?? []).map((name) =>
      this.#place(manifest('v1', 'PersistentVolumeClaim', { metadata: { name } })),
    );
  }

  async create(): Promise<void> {
    const { operator, target } = this;
    if (target.kind !== 'Namespace') await operator.plane.createNamespace(this.namespace);
    const body = structuredClone(target);
    if (this.#accident.action === 'hold') body.metadata['finalizers'] = [finalizer];
    for (const one of [body, ...this.#others]) await operator.create(one);
  }

  /** Returns the period of the accident, once Kubernetes has reacted to it. */
  async cause(): Promise<string> {
    const [{ operator, target }, { action, cascade, wrong }] = [this, this.#accident];
    const { api } = operator.plane;
    const period = await operator.periodOf(async () => {
      if (action === 'edit') return operator.edit(target, (object) => withValues(object, wrong));
      await api.delete(`${await api.pathOf(target)}?propagationPolicy=${cascade}`);
      if (action === 'hold') return;
      await operator.isGone(target);
      await operator.plane.waitUntil(
        `the dependents in ${this.namespace} are gone`,
        async () => (await this.orphans()).length === 0,
      );
      if (action === 'replace') await operator.create(withValues(structuredClone(target), wrong));
    });
    const replicas = Number(read(withValues(structuredClone(target), wrong), 'spec', 'replicas'));
    for (const claim of this.#claims.slice(replicas)) await operator.isGone(claim);
    return period;
  }

  /** Waits until the controllers have done their work on an object. */
  settled(one = this.target, { isBound = true } = {}): Promise<KubernetesObject> {
    return this.operator.until(one, (object) => {
      const status = (field: string) => read(object, 'status', field);
      if (one.apiVersion === 'apps/v1')
        return status('observedGeneration') === object.metadata['generation'];
      if (one.kind === 'CustomResourceDefinition')
        return read(object, 'status', 'conditions', { type: 'Established' }, 'status') === 'True';
      return !isBound || !one.kind.startsWith('PersistentVolume') || status('phase') === 'Bound';
    });
  }

  /** Describes all that goes with the object, in a form that an undo must not change. */
  async surroundings(): Promise<readonly unknown[]> {
    const found = [];
    for (const one of [...this.#others, ...this.#claims]) {
      const { metadata, spec } = await this.settled(one);
      const { name, uid, deletionTimestamp } = metadata;
      const binding = read(spec, 'volumeName') ?? read(spec, 'claimRef', 'uid');
      found.push({ name, uid, deletionTimestamp, binding });
    }
    return found;
  }

  /** Returns the objects with an owner that does not exist. */
  async orphans(): Promise<readonly KubernetesObject[]> {
    const list = async () => {
      const lists = ownersAndDependents.map(([api, resource]) =>
        this.operator.plane.api.list(`${api}/namespaces/${this.namespace}/${resource}`),
      );
      return (await Promise.all(lists)).flat();
    };
    const without = (objects: readonly KubernetesObject[], owners: readonly KubernetesObject[]) =>
      objects.filter((one) => {
        const uid = read(one, 'metadata', 'ownerReferences', '0', 'uid');
        return uid !== undefined && !owners.some(({ metadata }) => metadata.uid === uid);
      });
    const objects = await list();
    const suspects = without(objects, objects);
    // An owner may have been created after its kind was listed.
    return suspects.length === 0 ? [] : without(suspects, await list());
  }

  /** One value that the API server cannot read fails the list of its kind in all namespaces. */
  async expectListable(): Promise<void> {
    const { api } = this.operator.plane;
    for (const one of [this.target, ...this.#others, ...this.#claims]) {
      const [, root, resource] =
        /^(.*?)(?:\/namespaces\/[^/]+)?(\/[^/]+)\/[^/]+$/.exec(await api.pathOf(one)) ?? [];
      await api.list(`${root}${resource}`);
    }
  }

  async remove(): Promise<void> {
    const { operator, target } = this;
    const { api } = operator.plane;
    if (this.#accident.action === 'hold')
      await operator.edit(target, ({ metadata }) => {
        metadata['finalizers'] = Object(metadata['finalizers']).filter(
          (one: string) => one !== finalizer,
        );
      });
    for (const one of [...this.#others, target]) {
      if (one.metadata.name.includes(this.namespace)) await api.delete(one);
    }
    await api.delete(`/api/v1/namespaces/${this.namespace}`);
  }

  /** The copy shares no parts. */
  #named<T>(template: T): T {
    return JSON.parse(JSON.stringify(template).replaceAll('OWN', this.namespace));
  }

  /** Only cluster-scoped objects need names of their own. */
  #place(one: Manifest): Manifest {
    const namespace = one.metadata.name.includes('OWN') ? {} : { namespace: 'OWN' };
    return this.#named({ ...one, metadata: { ...one.metadata, ...namespace } });
  }
}
