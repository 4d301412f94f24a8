import type { EtcdLaunch } from '../facts.ts';
import type { NodeContext } from '../node/context.ts';
import type { NodeEffects } from '../node/effects.ts';
import { because, ofDecision, otherEndpoints } from '../node/requests.ts';
import { settingsOfLaunch } from '../rolling-restart/progress.ts';

/** What starting etcd is asked with, made by a total function of the context. */
type Input = NodeEffects['launchEtcd']['input'];

const noLaunch: EtcdLaunch = {
  clusterState: 'existing',
  initialCluster: '',
  clusterToken: 'e2d',
};

export function launchRequest(context: NodeContext): Input {
  const { launch, identity, data, failedStarts, lastExit } = context;
  const { isRestored, ...plain } = { ...(launch ?? noLaunch), ...settingsOfLaunch(context) };
  // Of two members that differ nobody can tell which is damaged: this may be the third that can.
  const isUncompared = failedStarts === 0 ? isRestored : lastExit?.kind === 'disputed-data';
  return {
    launch: isUncompared ? { ...plain, isRestored: true } : plain,
    name: identity.name,
    premise: data.kind === 'readable' ? 'data' : 'no-data',
    ...joinedMeanwhile(context),
    ...(failedStarts === 0
      ? ofDecision(context)
      : because(
          'S9',
          `etcd ended (${context.lastExit?.sentence ?? 'before it started'}), and its data is here`,
        )),
  };
}

/** Where a new member joins in the middle of a change of versions; else nothing. */
function joinedMeanwhile(context: NodeContext): Pick<Input, 'joins'> {
  const { data, identity, launch } = context;
  const joins = data.kind !== 'readable' && launch?.clusterState === 'existing';
  if (!joins || identity.wantedSettings?.version === undefined) return {};
  return { joins: { endpoints: otherEndpoints(context), clusterId: identity.clusterId } };
}
