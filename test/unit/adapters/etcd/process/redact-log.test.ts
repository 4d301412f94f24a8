import { expect, test } from 'vitest';
import { classifyExit } from '../../../../../src/adapters/etcd/process/classify-exit.ts';
import { redactLog } from '../../../../../src/adapters/etcd/process/redact-log.ts';
import { flagValueRedactor } from '../../../../../src/base/config/redact.ts';

const options = { dataDir: '/var/lib/etcd', removeSecrets: flagValueRedactor(['--x=extraarg']) };
const ts = '2026-01-01T01:00:00.000+0100';
const line = (fields: object) => JSON.stringify({ level: 'warn', ts, msg: 'failed', ...fields });

test.each([
  line({ request: 'header:<ID:1 username:"hunter" > put:<key:"hunter" value:"hunter" >' }),
  line({ 'request content': 'key:"hunter" value_size:3 ', response: 'hunter' }),
  line({ msg: 'trace[1] range', detail: '{range_begin:hunter; }', steps: ['hunter'] }),
  line({ 'user-name': 'hunter', 'role-name': 'hunter', token: 'hunter', name: 'hunter' }),
  line({ args: ['etcd', '--auth-token=hunter'], 'host-whitelist': ['hunter'] }),
  line({ 'field-of-a-future-release': 'hunter', error: { nested: 'hunter' } }),
  line({ key: 31337 }),
  line({ error: 'Get https://hunter:hunter@host/hunter?sig=hunter failed' }),
  line({ error: 'Get https://hunter:31337/hunter@host failed' }),
  line({ error: 'cannot apply "a \\" hunter" b" hunter' }),
  line({ error: "no user 'hunter'" }),
  line({ error: 'bad password: correct hunter staple' }),
  line({ error: 'cannot find /registry/secrets/hunter or aHVudGVy31337' }),
  line({ error: 'cannot decode [104 117 110 116]' }),
  line({ error: 'unknown option extraarg' }),
  line({ msg: 'cannot apply {Key:hunter}' }),
  line({ stacktrace: 'main.apply(hunter)\n\tetcd/apply.go:12 +0x31337' }),
  line({ request: 'hunter' }).slice(0, -2),
  '2026-01-01 00:00:00.000 W | etcdserver: request "key:hunter" took too long',
  'panic: failed to apply key:"hunter"',
  'invalid value "hunter" for flag -max-txn-ops: parse error',
  'hunter.two',
])('nothing private is left of %s', (text) => {
  const redacted = redactLog(text, options);
  expect(redacted).toHaveLength(1);
  expect(JSON.stringify(redacted)).not.toMatch(/hunter|31337|104 117|extraarg/);
});

test('keeps what explains a failure', () => {
  const msg = '8e9e05c52164694d [logterm: 2, index: 5] sent MsgVote request at term 3';
  const fields = {
    caller: 'etcdserver/util.go:170',
    took: '1.503s',
    'remote-peer-id': '8e9e05c52164694d',
    'remote-peer-urls': 'https://10.0.0.5:2380',
    error: 'dial tcp 10.0.0.5:2380: i/o timeout; open /var/lib/etcd/member: read-only file system',
    revision: 7,
  };
  expect(redactLog(line({ msg, ...fields }), options)).toEqual([
    { ts: '2026-01-01T00:00:00.000Z', level: 'warn', msg, fields },
  ]);
});

test('keeps the cause of a failed HTTP request', () => {
  const error = 'Get "https://me:hunter@10.0.0.5:2380/hunter": connection refused';
  const [redacted] = redactLog(line({ error }), options);
  expect(redacted?.fields).toEqual({ error: 'Get https://10.0.0.5:2380 : connection refused' });
});

test('keeps a panic and its stack, at the time of the line before it', () => {
  const text = [
    line({}),
    'panic: freepages: failed to get all reachable pages',
    'goroutine 7 [running]:',
    'go.etcd.io/bbolt.(*DB).freepages(0xc000123)',
    '\tgo.etcd.io/bbolt@v1.3.11/db.go:1204 +0x8d',
  ].join('\n');
  const lines = redactLog(text, options).slice(1);
  expect(lines.map(({ msg }) => msg)).toEqual([
    'panic: freepages: failed to get all reachable pages',
    'goroutine 7',
    'go.etcd.io/bbolt.(*DB).freepages',
    'go.etcd.io/bbolt@v1.3.11/db.go:1204',
  ]);
  expect(lines.at(-1)?.ts).toBe('2026-01-01T00:00:00.000Z');
});

test('the exit reason in the event log quotes no value', () => {
  const fatal = { level: 'fatal', error: 'no space left on device', request: 'value:"hunter"' };
  const reason = classifyExit({ code: 1, signal: null }, line(fatal));
  expect(reason.evidence).toContain('no space left');
  expect(reason.evidence).not.toContain('hunter');
});
