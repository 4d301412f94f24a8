import { nextSettings } from '../rolling-restart/next-settings.ts';
import type { NodeContext } from './context.ts';
import type { NodeEffects } from './effects.ts';
import { because } from './requests.ts';

/** The inputs of the effects that carry out orders about the whole cluster (S25). */

type Input<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

export function concludeSizeRequest({ identity }: NodeContext): Input<'concludeSize'> {
  const { wantedSize: size = identity.requiredSize } = identity;
  return { size, ...because('S25', `the cluster has the ${size} members that were ordered`) };
}

export function departureRequest({ identity }: NodeContext): Input<'leaveCluster'> {
  return {
    name: identity.name,
    ...because('S25', 'this node was started with --on-exit=leave'),
  };
}

export function concludeSettingsRequest({ identity }: NodeContext): Input<'concludeSettings'> {
  const settings = nextSettings(identity);
  return { settings, ...because('S25', 'every member’s etcd runs with the settings ordered') };
}

export function meetPeersRequest({ identity }: NodeContext): Input<'meetPeers'> {
  return {
    identity,
    ...because(
      'S25',
      `an operator wants a cluster of ${identity.wantedSize}, and this node is alone`,
    ),
  };
}
