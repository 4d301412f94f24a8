import { describe, expect, test } from 'vitest';
import { fromFile } from '../../../../src/base/config/config-file.ts';
import { createFindings } from '../../../../src/base/config/raw-values.ts';
import { withOptions } from '../../../../src/cluster/adoption/node-options.ts';

const restart = 'systemctl restart e2d';

describe('the options of an adopted node', () => {
  test('are written so that e2d reads the same values back', () => {
    const options = { name: 'true', 'bootstrap-addrs': ['a', 'b'], 'client-addr': ':2379' };
    const read = fromFile('e2d.yaml', withOptions(null, options, restart), createFindings());
    expect(read.map(({ option, text }) => [option, text])).toEqual([
      ['name', 'true'],
      ['bootstrap-addrs', 'a,b'],
      ['client-addr', ':2379'],
    ]);
  });

  test('change neither the aliases of their old values, nor a file with a trailing ---', () => {
    const text = withOptions('name: &n a\nzone: *n\n---\n', { name: 'b' }, restart);
    const read = fromFile('e2d.yaml', text, createFindings());
    expect(read.map(({ text }) => text)).toEqual(['b', 'a']);
  });

  test('are merged into an existing file, keeping its comments and other keys', () => {
    const before = '# Mine\n#zone: a\nsnapshot-interval: 5m # often\ndata-dir: /other\n';
    const text = withOptions(before, { 'data-dir': '/var/lib/etcd', name: 'n1' }, restart);
    expect(text).toBe(
      '# Mine\n#zone: a\nsnapshot-interval: 5m # often\ndata-dir: /var/lib/etcd\nname: n1\n',
    );
    expect(withOptions('# Mine\n', { name: 'n1' }, restart)).toBe('# Mine\n\nname: n1\n');
  });
});
