import { backupObservers } from '../backup/observers.ts';
import { observeCertificates } from '../certificates/observers.ts';
import { observeControl } from '../control-store/observe-control.ts';
import { surveyHost } from '../disk/observers.ts';
import { memberObservers } from '../member/observers.ts';
import { membershipObservers } from '../membership/observers.ts';
import { observePeers } from '../peers/observers.ts';
import type { Observers } from '../runtime/effects.ts';
import { observeLoop } from '../runtime/observe-loop.ts';
import type { NodeResources } from '../runtime/resources.ts';
import { claimOnReturn } from '../shutdown/claim-on-return.ts';
import type { ReadOnlyHost } from './host.ts';

export function createObservers(resources: NodeResources<ReadOnlyHost>): Observers {
  return {
    observeLoop: () => observeLoop(resources),
    observePeers: () => observePeers(resources),
    observeCertificates: () => observeCertificates(resources),
    observeControl: (input) => observeControl(resources, input),
    surveyHost: (input) => surveyHost(resources, input !== null),
    claimShutdown: (member) => claimOnReturn(resources, member),
    ...backupObservers(resources),
    ...memberObservers(resources),
    ...membershipObservers(resources),
  };
}
