import { runBackupScenario } from './backup-only/run.ts';
import { type BackupScenario, drawBackupScenario } from './backup-only/scenario.ts';
import { drawScenario, type Scenario } from './draw.ts';
import { runScenario, type ScenarioResult } from './run-scenario.ts';

/** A scenario of managed nodes, or one of `e2d backup`. */
export type AnyScenario = Scenario | BackupScenario;

export interface Run {
  readonly scenario: AnyScenario;
  readonly result: ScenarioResult;
}

export function drawAny(seed: number, { isBackup }: { readonly isBackup: boolean }): AnyScenario {
  return isBackup ? drawBackupScenario(seed) : drawScenario(seed);
}

export function runAny(scenario: AnyScenario): Promise<ScenarioResult> {
  return 'backup' in scenario ? runBackupScenario(scenario) : runScenario(scenario);
}
