import { runCopy } from './copy.ts';
import { runOldVolumes } from './old-volumes.ts';
import { describePlan, type SecondDeployment } from './plan.ts';
import type { SecondResult, Stage } from './stage.ts';

export function runSecondDeployment(plan: SecondDeployment, stage: Stage): Promise<SecondResult> {
  stage.trace.note(stage.world, describePlan(plan));
  return plan.kind === 'copy' ? runCopy(plan, stage) : runOldVolumes(plan, stage);
}
