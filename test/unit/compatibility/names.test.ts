import { beforeAll, describe, expect, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import { readFixture, releases } from './releases.ts';

/** The first two releases disagree on these, so the newer one applies. See the fixtures' README. */
const supersededExitCodes = {
  E2D_BAD_CERTIFICATE: 1,
  E2D_ETCD_BIN_DIR: 1,
  E2D_GOSSIP_KEY: 1,
  E2D_IDENTITY_CHANGED: 1,
  E2D_INTERRUPTED: 130,
  E2D_REFUSED: 1,
  E2D_TLS_FILE: 1,
  E2D_TLS_MIGRATION: 1,
  E2D_TLS_REFUSED: 1,
};

let topics: { kind: string; id: string; details: Record<string, string[]> }[];
beforeAll(async () => {
  topics = JSON.parse((await callE2d('explain', '--json')).out);
});

const topicsOf = (kind: string) => topics.filter((topic) => topic.kind === kind);

describe.each(releases)('the names of %s', (release) => {
  const { exitCodes, rules, logEvents } = readFixture(release, 'names.json');

  test('every error code exists and keeps its exit code', () => {
    const current = topicsOf('error code').map(({ id, details }) => [
      id,
      Number(details['exit code']?.[0]),
    ]);
    expect(Object.fromEntries(current)).toMatchObject({ ...exitCodes, ...supersededExitCodes });
  });

  test('every rule id, and every value of "news" in the log, exists', () => {
    const ids = [...topicsOf('rule'), ...topicsOf('log word')].map(({ id }) => id);
    expect([...rules, ...logEvents].filter((id) => !ids.includes(id))).toEqual([]);
  });
});
