import { expect, test } from 'vitest';
import { commandOf, etcdUnit } from '../../../../src/cluster/adoption/etcd-unit.ts';

const etcd = {
  name: 'n1',
  dataDir: '/var/lib/etcd',
  program: '/usr/bin/etcd',
  args: ['--name=n1', '--data-dir=/var/lib/etcd'],
  variables: [],
  uid: 107,
  gid: 115,
};

test('the unit starts etcd with the same flags, after the running etcd releases its database', () => {
  const unit = etcdUnit(etcd).split('\n');
  expect(unit).toContain('ExecStartPre=flock /var/lib/etcd/member/snap/db true');
  expect(unit).toContain('ExecStart=/usr/bin/etcd --name=n1 --data-dir=/var/lib/etcd');
  expect(unit).toContain('User=107');
  expect(unit.filter((line) => line.startsWith('Environment='))).toEqual([]);
});

test('the unit quotes and escapes what systemd would interpret', () => {
  const odd = { args: ['--cors=a "b" \\c', '--x=$HOME', '--y=50%'], variables: ['ETCD_CORS=a b'] };
  const unit = etcdUnit({ ...etcd, ...odd });
  expect(unit).toContain('ExecStart=/usr/bin/etcd "--cors=a \\"b\\" \\\\c" --x=$$HOME --y=50%%\n');
  expect(unit).toContain('Environment="ETCD_CORS=a b"\n');
});

test('S20: the command starts etcd with the same flags and contains no secrets', () => {
  expect(commandOf(etcd, [])).toBe(
    'this command, as user 107:\n     /usr/bin/etcd --name=n1 --data-dir=/var/lib/etcd',
  );
  const secret = '--auth-token=jwt,priv-key=/k';
  const odd = { args: ['--name=n1', '--cors=a b', secret], variables: ['ETCD_LOG=hidden=1'] };
  const command = commandOf({ ...etcd, ...odd }, [secret]);
  expect(command).toContain('with the current values of ETCD_LOG in its environment');
  expect(command).toContain('replacing *** with the values from etcd-extra-args');
  expect(command).toContain("/usr/bin/etcd --name=n1 '--cors=a b' ");
  expect(command).not.toMatch(/hidden|priv-key/);
});
