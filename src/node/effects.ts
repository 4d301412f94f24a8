import { backupEffects } from '../backup/effects.ts';
import { restoreEffects } from '../backup/restore/effects.ts';
import { certificateEffects } from '../certificates/effects.ts';
import { followControl } from '../control-store/follow-control.ts';
import { defragEffects } from '../defrag/effects.ts';
import { diskEffects } from '../disk/effects.ts';
import { memberEffects } from '../member/effects.ts';
import { membershipEffects } from '../membership/effects.ts';
import { peerEffects } from '../peers/effects.ts';
import { rollingRestartEffects } from '../rolling-restart/effects.ts';
import type { Effects } from '../runtime/effects.ts';
import { type NodeResources, trackPendingWork } from '../runtime/resources.ts';
import { shutdownEffects } from '../shutdown/effects.ts';
import { tlsMigrationEffects } from '../tls-migration/effects.ts';
import type { Host } from './host.ts';
import { prepareNode } from './prepare.ts';

export function createEffects(resources: NodeResources<Host>): Effects {
  return {
    prepare: (_, signal) => trackPendingWork(resources, prepareNode(resources, signal)),
    publishEndpoints: (request, signal) => resources.publishEndpoints(request, signal),
    followControl: (request, signal) => followControl(resources, request, signal),
    ...backupEffects(resources),
    ...certificateEffects(resources),
    ...defragEffects(resources),
    ...diskEffects(resources),
    ...memberEffects(resources),
    ...membershipEffects(resources),
    ...peerEffects(resources),
    ...restoreEffects(resources),
    ...rollingRestartEffects(resources),
    ...shutdownEffects(resources),
    ...tlsMigrationEffects(resources),
  };
}
