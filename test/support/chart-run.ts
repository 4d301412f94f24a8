import type { AnyEventObject } from 'xstate';
import type { HostCheck } from '../../machines/disk-facts.ts';
import type { NodeEffects, NodeObservers } from '../../machines/effects.ts';
import type { Identity, MembersObservation } from '../../machines/facts.ts';
import type { ChartName } from '../../machines/index.ts';
import type { NodeEvent } from '../../machines/node/events.ts';
import type { Prepared } from '../../machines/node/prepared.ts';
import type { NodeSettings } from '../../machines/node/settings.ts';
import type { OwnProbe } from '../../machines/probe-facts.ts';
import type { StepEffect } from '../../machines/runtime/run-chart.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import { firstStep, nextStep, type Step } from '../../machines/runtime/step.ts';
import { statePath } from '../../machines/state-path.ts';
import { hostCheck, identity, settings, status } from './builders.ts';

type Inputs = { [Name in keyof NodeEffects]: NodeEffects[Name]['input'] } & NodeObservers;

/** Steps the node's chart manually: events in, states and effects out. It uses no time or I/O. */
export class ChartRun {
  #snapshot: NodeSnapshot;
  /** All events so far, in order. */
  readonly events: AnyEventObject[] = [];
  readonly #runningInputs = new Map<string, unknown>();
  readonly #timers = new Map<string, Extract<StepEffect, { readonly kind: 'schedule' }>>();
  /** What the next disk checks report. If null, they confirm what the chart believes. */
  host: HostCheck | null = null;
  /** If false, a disk check stays open, so that a test can make it fail. */
  answersDiskChecks = true;

  constructor(nodeSettings: NodeSettings = settings()) {
    const { snapshot, effects } = firstStep(nodeSettings);
    this.#snapshot = snapshot;
    this.#applyEffects(effects);
  }

  get state(): string {
    return statePath(this.#snapshot.value);
  }

  get context(): NodeSnapshot['context'] {
    return this.#snapshot.context;
  }

  get snapshot(): NodeSnapshot {
    return this.#snapshot;
  }

  /** The context of one chart, with its private fields. */
  contextOf(chart: ChartName): object {
    return this.#snapshot.charts[chart].context;
  }

  /** The IDs of the running effects and observers. */
  get running(): readonly string[] {
    return [...this.#runningInputs.keys()];
  }

  /** Returns the input of a running effect or observer. */
  input<Name extends keyof Inputs>(_: Name, id: string = _): Inputs[Name] {
    if (!this.#runningInputs.has(id))
      throw new Error(`${id} does not run; ${this.running.join()} do`);
    return this.#runningInputs.get(id) as Inputs[Name];
  }

  send(event: NodeEvent): this {
    return this.#step(event);
  }

  /** Completes an effect with its output. */
  done<Name extends keyof NodeEffects>(
    _: Name,
    output: NodeEffects[Name]['output'],
    id: string = _,
  ): this {
    this.input(_, id);
    return this.#step({ type: `xstate.done.actor.${id}`, output, actorId: id });
  }

  /** Completes an effect that writes the identity to disk. */
  writes(id: string): this {
    return this.done('writeIdentity', this.input('writeIdentity', id).identity, id);
  }

  fails(id: string, code = 'unavailable', message = `${id} failed`): this {
    if (!this.#runningInputs.has(id))
      throw new Error(`${id} does not run; ${this.running.join()} do`);
    const error = { code, message };
    return this.#step({ type: `xstate.error.actor.${id}`, error, actorId: id });
  }

  /** Returns the delay of the named timer in milliseconds. */
  delayOf(name: string): number | undefined {
    return this.#timers.get(name)?.delayMs;
  }

  /** Fires the named timer. */
  elapse(name: string): this {
    const timer = this.#timers.get(name);
    if (timer === undefined)
      throw new Error(`no timer ${name}; ${[...this.#timers.keys()].join()}`);
    this.#timers.delete(timer.id);
    return this.#step(timer.event);
  }

  #step(event: AnyEventObject): this {
    this.events.push(event);
    const { snapshot, effects } = nextStep(this.#snapshot, event);
    this.#snapshot = snapshot;
    this.#applyEffects(effects);
    if (!this.answersDiskChecks) return this;
    const seen = hostCheckReply({ snapshot: this.#snapshot, effects }, this.host);
    return seen === null ? this : this.#step(seen);
  }

  /** Reports another disk check with the result `host`. */
  looks(host: HostCheck | null = this.host): this {
    this.host = host;
    return this.#step(hostCheckEvent(this.#snapshot, host));
  }

  #applyEffects(effects: readonly StepEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === 'start') this.#runningInputs.set(effect.id, effect.input);
      if (effect.kind === 'stop') this.#runningInputs.delete(effect.id);
      if (effect.kind === 'schedule') this.#timers.set(effect.id, effect);
      if (effect.kind === 'cancel') this.#timers.delete(effect.id);
    }
  }
}

function hostCheckEvent({ context }: NodeSnapshot, host: HostCheck | null): NodeEvent {
  const survey = host ?? hostCheck({ data: context.data, stamp: 'files' });
  return { type: 'host.surveyed', atMs: 0, survey };
}

/**
 * Returns the host's immediate answer if a step started a disk check, and null otherwise. The
 * answer is `host`, or by default what the chart believes.
 */
export function hostCheckReply(
  { snapshot, effects }: Step,
  host: HostCheck | null = null,
): NodeEvent | null {
  const last = effects.findLast((one) => one.id === 'surveyHost');
  return last?.kind === 'start' ? hostCheckEvent(snapshot, host) : null;
}

export function prepared(changes: Partial<Prepared> = {}): Prepared {
  return {
    identity: identity(),
    data: { kind: 'none' },
    adoptedPid: null,
    store: 'none',
    etcdVersion: '3.6.14',
    lastEtcdVersion: null,
    ...changes,
  };
}

export const healthyProbe: OwnProbe = {
  status: status('a'),
  linearizable: 'ok',
  serializable: 'ok',
  alarms: [],
};

export function probed(probe: Partial<OwnProbe> = {}): NodeEvent {
  return { type: 'etcd.probed', atMs: 0, probe: { ...healthyProbe, ...probe } };
}

export function observed(
  atMs: number,
  { progress = null, ...seen }: Omit<MembersObservation, 'progress'> & Partial<MembersObservation>,
): NodeEvent {
  return { type: 'members.observed', atMs, observation: { ...seen, progress } };
}

/** A voter in steady state in a 3-node cluster, with a healthy etcd. */
export function settledVoter(
  nodeSettings: NodeSettings = settings(),
  overrides: Partial<Identity> = {},
): ChartRun {
  const memberIdentity = identity('a', {
    memberId: 'ma',
    clusterId: 'c1',
    lineage: 'l1',
    ...overrides,
  });
  return new ChartRun(nodeSettings)
    .done(
      'prepare',
      prepared({ identity: memberIdentity, data: { kind: 'readable', member: null } }),
    )
    .done('launchEtcd', { pid: 7 })
    .send(probed());
}

/** Completes every pending write of the identity file. */
export function completeIdentityWrites(run: ChartRun): ChartRun {
  while (run.running.includes('writeIdentity')) {
    run.done('writeIdentity', run.input('writeIdentity').identity);
  }
  return run;
}

/** A single-node cluster whose etcd was just launched for the first time. */
export function launchedSingleNode(): ChartRun {
  const nodeSettings = identity('a', { requiredSize: 1 });
  const run = new ChartRun(settings('a', { requiredSize: 1 }));
  return completeIdentityWrites(run.done('prepare', prepared({ identity: nodeSettings }))).done(
    'launchEtcd',
    { pid: 7 },
  );
}
