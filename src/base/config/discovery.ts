import type { KubernetesService } from '../../../machines/k8s-endpoints/facts.ts';
import type { Kind } from './kinds.ts';

const pairs = /^[^=,\s]+(=[^,]*)?(,[^=,\s]+(=[^,]*)?)*$/;
/** Requires at least one label, because a namespace alone would select everything in it. */
const selector = new RegExp(`^(?!namespace=[^,]*$)${pairs.source.slice(1)}`);
const commaList = /^[^\s,]+(,[^\s,]+)*$/;
const name = /^[A-Za-z0-9._-]+(:\d+)?$/;

/** The discovery methods, each with the pattern of its argument. */
const methods = {
  'aws-autoscaling-group': /^$/,
  'ec2-tags': pairs,
  'do-tags': new RegExp(`^$|${commaList.source}`),
  'gce-labels': pairs,
  'azure-tags': pairs,
  'hetzner-labels': pairs,
  'k8s-labels': selector,
  'k8s-service': commaList,
  dns: name,
  'dns-srv': name,
  file: /^\//,
  exec: /\S/,
  static: commaList,
} as const;

export type DiscoveryName = keyof typeof methods;

/** One discovery method, as given by `--peer-discovery NAME:ARGUMENT`. */
export interface DiscoveryMethod {
  readonly name: DiscoveryName;
  /** Empty if the method takes no argument. */
  readonly argument: string;
}

/** The provider names from the second generation of the original e2d. They are case-insensitive. */
const legacyNames: Readonly<Record<string, string>> = {
  aws: 'aws-autoscaling-group',
  digitalocean: 'do-tags',
  do: 'do-tags',
};

/** The value of `--peer-discovery`. Repeating the flag gives several methods. */
export const discoveryMethods: Kind<readonly DiscoveryMethod[]> = {
  allowed:
    'aws-autoscaling-group, ec2-tags:KEY=VALUE,..., gce-labels:KEY=VALUE,..., ' +
    'azure-tags:KEY=VALUE,..., hetzner-labels:KEY=VALUE,..., do-tags[:TAG,...], ' +
    'k8s-labels:KEY=VALUE,..., k8s-service:NAME, dns:NAME[:PORT], dns-srv:NAME, file:/DIR, ' +
    'exec:COMMAND or static:ADDRESS,...',
  placeholder: 'METHOD[:ARGS]',
  parse: (given) => {
    const found = given.split('\n').map(parseMethod);
    const known = found.filter((one) => one !== undefined);
    return known.length === found.length ? known : undefined;
  },
  joinedBy: '\n',
};

/** Tells whether a name is a valid DNS label, as Kubernetes names must be. */
export function isDnsLabel(name: string): boolean {
  return /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name);
}

/** The Kubernetes service through which clients find the cluster. */
export const kubernetesService: Kind<KubernetesService> = {
  allowed: 'a namespace and a service name, such as kube-system/etcd',
  placeholder: 'NAMESPACE/NAME',
  parse: (given) => {
    const parts = given.split('/');
    const [namespace = '', name = ''] = parts;
    return parts.length === 2 && parts.every(isDnsLabel) ? { namespace, name } : undefined;
  },
};

function parseMethod(given: string): DiscoveryMethod | undefined {
  const [, method = '', argument = ''] =
    /^([a-z0-9-]+):?(.*)$/i.exec(legacyNames[given.toLowerCase()] ?? given) ?? [];
  const known = (Object.keys(methods) as DiscoveryName[]).find(
    (one) => one === method.toLowerCase(),
  );
  return known !== undefined && methods[known].test(argument)
    ? { name: known, argument }
    : undefined;
}
