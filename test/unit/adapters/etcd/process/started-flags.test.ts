import { describe, expect, test } from 'vitest';
import {
  flagsInFile,
  startedFlags,
} from '../../../../../src/adapters/etcd/process/started-flags.ts';

describe('the flags of a running etcd', () => {
  test('are read from its command line, in any form that etcd accepts', () => {
    const args = ['/usr/bin/etcd', '--name=n1', '-data-dir', '/data', '--enable-pprof'];
    expect([...startedFlags(args, [])]).toEqual([
      ['name', 'n1'],
      ['data-dir', '/data'],
      ['enable-pprof', 'true'],
    ]);
  });

  test('are read from its environment, which the command line overrides', () => {
    const variables = ['PATH=/bin', 'ETCD_NAME=n1', 'ETCD_DATA_DIR=/a=b', 'ETCD_WAL_DIR='];
    variables.push('ETCD_MANAGER_DAILY_BACKUPS_RETENTION=90d');
    const flags = startedFlags(['etcd', '--name', 'n2'], variables);
    expect([...flags]).toEqual([
      ['name', 'n2'],
      ['data-dir', '/a=b'],
    ]);
  });

  test('are read from its config file, including the TLS sections', () => {
    const flags = flagsInFile({
      name: 'n1',
      'snapshot-count': 5000,
      'wal-dir': null,
      'log-outputs': ['stderr', '/log'],
      'client-transport-security': { 'cert-file': 'a.crt', 'client-cert-auth': true },
      'peer-transport-security': { 'cert-file': 'b.crt' },
    });
    expect([...flags]).toEqual([
      ['name', 'n1'],
      ['snapshot-count', '5000'],
      ['log-outputs', 'stderr,/log'],
      ['cert-file', 'a.crt'],
      ['client-cert-auth', 'true'],
      ['peer-cert-file', 'b.crt'],
    ]);
  });
});
