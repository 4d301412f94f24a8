import { asyncScheduler, firstValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import type { MachinePlacement } from '../../../../machines/probe-facts.ts';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';
import { createObservers } from '../../../../src/node/observers.ts';
import { hostCheck } from '../../../support/builders.ts';

test('the host survey includes the machine id once the cloud has provided it', async () => {
  const probe = (place: MachinePlacement) => {
    const host = { inspectData: async () => hostCheck() };
    const clock = { nowMs: () => 5 };
    const resources = { host, clock, scheduler: asyncScheduler, ownPlace: () => place };
    const observers = createObservers(resources as unknown as NodeResources);
    return firstValueFrom(observers.surveyHost(null));
  };
  const baseEvent = { type: 'host.surveyed', atMs: 5 };
  expect(await probe({ machineIsUnknown: true })).toEqual({ ...baseEvent, survey: hostCheck() });
  const place = { machine: 'i-1' };
  expect(await probe(place)).toEqual({ ...baseEvent, survey: hostCheck({ place }) });
});
