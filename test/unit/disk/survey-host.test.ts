import { asyncScheduler, firstValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import type { MachinePlacement } from '../../../machines/probe-facts.ts';
import { createObservers } from '../../../src/node/observers.ts';
import type { NodeResources } from '../../../src/runtime/resources.ts';
import { hostSurvey } from '../../support/builders.ts';

test('the host survey includes the machine id once the cloud has provided it', async () => {
  const look = (place: MachinePlacement) => {
    const host = { surveyData: async () => hostSurvey() };
    const clock = { nowMs: () => 5 };
    const resources = { host, clock, scheduler: asyncScheduler, ownPlace: () => place };
    const observers = createObservers(resources as unknown as NodeResources);
    return firstValueFrom(observers.surveyHost(null));
  };
  const seen = { type: 'host.surveyed', atMs: 5 };
  expect(await look({ machineIsUnknown: true })).toEqual({ ...seen, survey: hostSurvey() });
  const place = { machine: 'i-1' };
  expect(await look(place)).toEqual({ ...seen, survey: hostSurvey({ place }) });
});
