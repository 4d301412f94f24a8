import type { ErrorInfo } from '../facts.ts';
import { ancestorsOf } from '../lifecycle/ancestry.ts';
import { isResponsibleNode, isSettled, ownStatus } from '../local-member/status.ts';
import { message } from '../messages.ts';
import { refuseRestoreRequest, requestView } from '../restore-requests/refuse-request.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { ControlReading } from './control-files.ts';
import { nextControlStep, nothingToDo } from './next-step.ts';

export const controlContext = defineContext({
  publishes: { control: undefined },
  privateFields: {},
  reads: requestView,
});

type ControlContext = ContextOf<typeof controlContext>;
type ControlUpdate = UpdateOf<typeof controlContext>;

/** Control files are enabled, and this is the one node that handles them for the cluster. */
export function controlIsOurs(context: ControlContext): boolean {
  const { settings, identity } = context;
  const isEnabled = settings.snapshots?.controlStore === true && identity.lineage !== null;
  return isEnabled && identity.plan === null && isSettled(context) && isResponsibleNode(context);
}

export function controlIsNotOurs(context: ControlContext): boolean {
  return !controlIsOurs(context);
}

export function controlHasWork({ control }: ControlContext): boolean {
  return control !== undefined && control.step !== null;
}

/** The command has been deleted from the backup store, and is still valid (S2). */
export function restoreIsCommanded(context: ControlContext): boolean {
  const step = context.control?.step;
  return step?.kind === 'restore' && refuseRestoreRequest(context, step.order) === null;
}

export function controlRequest({
  control,
  identity,
}: ControlContext): EffectInput<'followControl'> {
  return {
    step: control?.step ?? { kind: 'mark' },
    lineage: identity.lineage ?? '',
    ...because('S25', 'the control files in the backup store do not match the cluster'),
  };
}

export function recordControlFiles(
  context: ControlContext,
  reading: ControlReading,
): ControlUpdate {
  const control = nextControlStep(reading, {
    lineage: context.identity.lineage ?? '',
    ancestors: ancestorsOf(context.identity).map(({ lineage }) => lineage),
    version: lowestVersion(context),
    refuse: (request) => refuseRestoreRequest(context, request),
  });
  return { control };
}

/** During a rolling upgrade, the cluster's version is that of its oldest member. */
function lowestVersion(context: ControlContext): string {
  const statuses = Object.values(context.observation?.statuses ?? {});
  const versions = [...statuses, ownStatus(context)].flatMap((status) => status?.version ?? []);
  const [lowest = ''] = versions.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return lowest;
}

export function forgetControl(_: ControlContext): ControlUpdate {
  return { control: nothingToDo };
}

export function recordControlError(_: ControlContext, error: ErrorInfo): ControlUpdate {
  return { control: { step: null, problem: error.message.replace(/\.$/, '') } };
}

/** From here on, the request is treated as if an operator had made it on this node. */
export function passOnRestore({ control }: ControlContext): ControlUpdate {
  if (control?.step?.kind !== 'restore') return {};
  return { control: nothingToDo, send: [message('restore.commanded', control.step.order)] };
}
