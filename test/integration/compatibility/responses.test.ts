import { afterAll, beforeAll, expect, test } from 'vitest';
import { readFixture, releases } from '../../unit/compatibility/releases.ts';
import { deadlineMs } from './clients.ts';
import { brokenFields, type Fields } from './fields.ts';
import { fieldsOf, type Response, Session } from './session.ts';

// The newest recording contains every request of the older ones, in the same order. So each
// request is sent once, and its response is compared with what each release responded.
const recordings = releases.map((release) => ({
  release,
  ...readFixture(release, 'responses.json'),
}));
const { settings, requests } = recordings[0];

const session = new Session();
beforeAll(() => session.start(settings));
afterAll(() => session.destroy());

/** Every release returns null for a hash that etcd did not compute. Since S36, that is the rule. */
function withNullHashes(fields: Fields): Fields {
  const kept = Object.entries(fields).filter(([path]) => !path.includes('.hashKv.'));
  const isHash = (path: string) => /\.(members\[\]\.hash|hashKv)$/.test(path);
  return Object.fromEntries(kept.map(([path, was]) => [path, isHash(path) ? `${was}|null` : was]));
}

function differences(request: string, response: Response): string[] {
  return recordings.flatMap(({ release, requests }) => {
    const recorded = requests.find((one) => one.request === request);
    if (recorded === undefined) return [];
    const found = recorded.statuses.includes(response.status)
      ? brokenFields(withNullHashes(recorded.fields), fieldsOf(response, recorded.format))
      : [`status ${response.status}: ${response.stderr ?? response.body}`];
    return found.map((difference) => `${release}: ${difference}`);
  });
}

test('the newest recording contains every request of the older ones', () => {
  const sent = requests.map(({ request }) => request);
  const all = recordings.flatMap((recording) => recording.requests.map(({ request }) => request));
  expect(all.filter((request) => !sent.includes(request))).toEqual([]);
});

for (const { request, poll } of requests) {
  test(request, async () => {
    const compare = async () => differences(request, await session.send(request));
    // These responses are complete only after background work, such as the first restore test.
    if (poll) await expect.poll(compare, { timeout: deadlineMs, interval: 500 }).toEqual([]);
    else expect(await compare()).toEqual([]);
  });
}
