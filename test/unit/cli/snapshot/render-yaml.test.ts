import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { diffLines } from '../../../../src/cli/output/line-diff.ts';
import { renderYaml, renderYamlDiff } from '../../../../src/cli/snapshot/render-yaml.ts';
import { storedValue, storedValues } from '../../../support/kubernetes/stored-values.ts';

const hiding = { showsSecrets: false };
const showing = { showsSecrets: true };
const encrypted = Buffer.from('k8s:enc:aescbc:v1:key1:ciphertext');
const password = /hunter2|aHVudGVyMg/;

const json = (kind: string, fields: object) =>
  Buffer.from(JSON.stringify({ apiVersion: 'v1', kind, metadata: {}, ...fields }));
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const secret = json('Secret', {
  metadata: {
    annotations: { [lastApplied]: '{"stringData":{"password":"hunter2"}}', team: 'yes' },
  },
  data: { password: 'aHVudGVyMg==' },
});

describe('an object as YAML', () => {
  test.each(storedValues)('means the same to Kubernetes: $key', async ({ key, object }) => {
    const { managedFields: _, ...metadata } = Object(object).metadata;
    const text = await renderYaml(key, storedValue(key), showing);
    expect(parse(text, { version: '1.1' })).toEqual({ ...Object(object), metadata });
  });

  test('S20: hides the data of a Secret, also in the last-applied annotation', async () => {
    const hidden = await renderYaml('key', secret, hiding);
    expect(hidden).not.toMatch(password);
    expect(hidden).toContain('password: <hidden>');
    expect(hidden).toContain('team: "yes"');
    expect(hidden).toContain('last-applied-configuration: <hidden>');
    expect(await renderYaml('key', secret, showing)).toMatch(/aHVudGVyMg==.*hunter2/s);
  });

  test('says that a kind without a schema is incomplete', async () => {
    const unknown = Buffer.from(
      storedValue('core.v1.Secret').toString('latin1').replace('Secret', 'Sesame'),
      'latin1',
    );
    expect(await renderYaml('key', unknown, hiding)).toMatch(/^# Incomplete.*name: nameValue/s);
  });

  test.each([
    [encrypted, 'the API server encrypted the value (aescbc, key key1)'],
    [Buffer.from('hello'), 'not a Kubernetes object'],
  ])('is refused with the reason if the value cannot be decoded (%#)', async (value, why) => {
    await expect(renderYaml('key', value, hiding)).rejects.toMatchObject({
      code: 'E2D_VALUE_UNREADABLE',
      message: expect.stringContaining(why),
    });
    expect(await renderYamlDiff({ before: secret, after: value }, hiding)).toEqual([
      expect.stringContaining(why),
    ]);
  });
});

describe('a diff of objects', () => {
  test('S20: shows which values of a Secret changed, but not the values', async () => {
    const before = json('Secret', { data: { gone: 'MQ==', kept: 'Mg==', rotated: 'Mw==' } });
    const after = json('Secret', { data: { kept: 'Mg==', rotated: 'NA==' } });
    expect(await renderYamlDiff({ before, after }, hiding)).toEqual([
      '  apiVersion: v1',
      '  data:',
      '-   gone: <hidden>',
      '    kept: <hidden>',
      '-   rotated: <hidden>',
      '+   rotated: <hidden, changed>',
      '  kind: Secret',
      '  metadata: {}',
    ]);
  });

  test('S20: shows all lines of a deleted Secret, except its data', async () => {
    const lines = await renderYamlDiff({ before: secret, after: undefined }, hiding);
    expect(lines).toContain('- kind: Secret');
    expect(lines.join()).not.toMatch(password);
  });

  test('says so if a key was written without a visible change', async () => {
    expect(await renderYamlDiff({ before: secret, after: secret }, hiding)).toEqual([
      expect.stringContaining('No differences'),
    ]);
  });
});

describe('a diff of lines', () => {
  test('leaves out unchanged lines far from a change', () => {
    expect(diffLines([...'abcdefghijk'], [...'abcdeXghijk']).join('|')).toBe(
      '  ...|  c|  d|  e|- f|+ X|  g|  h|  i|  ...',
    );
  });

  test('contains both versions', async () => {
    const lines = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 3 });
    await fc.assert(
      fc.property(lines, lines, (before, after) => {
        fc.pre(before.join() !== after.join());
        const without = (sign: string) =>
          diffLines(before, after).flatMap((line) => (line[0] === sign ? [] : line.slice(2)));
        expect([without('+'), without('-')]).toEqual([before, after]);
      }),
    );
  });

  test('treats a very large change as a replacement', () => {
    const numbered = (prefix: string) => Array.from({ length: 5_000 }, (_, at) => prefix + at);
    expect(diffLines(numbered('a'), numbered('b'))).toHaveLength(10_000);
  });
});
