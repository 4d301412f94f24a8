import { clusterView } from '../context.ts';
import type { MembersObservation } from '../facts.ts';
import { ancestorsOf } from '../lifecycle/ancestry.ts';
import { splitFacts, splitOf } from '../lifecycle/split.ts';
import { rivalsAreAlive } from '../local-member/other-clusters.ts';
import { isResponsibleNode } from '../local-member/status.ts';
import { quorumOf, votersOf, workingVoters } from '../quorum.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { ClientEndpoint } from './facts.ts';

export const endpointsContext = defineContext({
  publishes: { endpoints: null },
  privateFields: {},
  reads: [...clusterView, ...splitFacts],
});

type EndpointsContext = ContextOf<typeof endpointsContext>;
type EndpointsUpdate = UpdateOf<typeof endpointsContext>;

/**
 * A Kubernetes service is configured, and this node is responsible for it. While a rival cluster
 * exists, no node updates the service, so that clients are not moved between the two. In a split,
 * the cluster that stays ready does (S33).
 */
export function endpointsAreOurs(context: EndpointsContext): boolean {
  const { settings, identity, observation } = context;
  const isEnabled = settings.kubernetesService !== undefined && identity.lineage !== null;
  if (!isEnabled || observation === null || !isResponsibleNode(context)) return false;
  if (identity.awaitsAuth) return false;
  if (!showsQuorum(observation)) return false;
  const split = splitOf(context);
  return split === null ? !rivalsAreAlive(context) : !split.yields;
}

/**
 * This node has quorum, so a majority serves. If it sees fewer, then e2d itself is slow or locked
 * out. It may not live to correct what it publishes, so it must not take those members away (S16).
 */
function showsQuorum({ members, statuses }: MembersObservation): boolean {
  return workingVoters(members, statuses).length >= quorumOf(votersOf(members).length);
}

export function endpointsAreNotOurs(context: EndpointsContext): boolean {
  return !endpointsAreOurs(context);
}

export function endpointsHaveChanged(context: EndpointsContext): boolean {
  return JSON.stringify(clientEndpoints(context)) !== JSON.stringify(context.endpoints);
}

/** Returns the client endpoints of the voters, sorted by name. Learners serve no clients. */
function clientEndpoints({ observation }: EndpointsContext): readonly ClientEndpoint[] {
  if (observation === null) return [];
  const healthy = workingVoters(observation.members, observation.statuses);
  return votersOf(observation.members)
    .flatMap((member) => {
      const { name, clientUrls } = member;
      const [clientUrl] = clientUrls;
      return clientUrl === undefined
        ? []
        : [{ name, clientUrl, isReady: healthy.includes(member) }];
    })
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Remembers what is being published, so that a change can be detected. */
export function recordEndpoints(context: EndpointsContext): EndpointsUpdate {
  return { endpoints: clientEndpoints(context) };
}

export function forgetEndpoints(): EndpointsUpdate {
  return { endpoints: null };
}

export function endpointsRequest(context: EndpointsContext): EffectInput<'publishEndpoints'> {
  const { settings, identity, endpoints } = context;
  // The service is also taken over from a cluster that has given up its clients (S33).
  const yielding = splitOf(context)?.otherNodes.filter(({ yields }) => yields) ?? [];
  const formerOwners = [...ancestorsOf(identity), ...yielding];
  return {
    service: settings.kubernetesService ?? { namespace: '', name: '' },
    lineage: identity.lineage ?? '',
    ancestors: formerOwners.flatMap(({ lineage }) => lineage ?? []),
    endpoints: endpoints ?? [],
    ...because('S24', 'clients need the current endpoints of the healthy members'),
  };
}
