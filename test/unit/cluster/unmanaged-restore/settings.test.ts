import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { etcdCommandIn } from '../../../../src/cluster/unmanaged-restore/etcd-service.ts';
import {
  memberOfPod,
  readStaticPods,
  withdrawManifest,
} from '../../../../src/cluster/unmanaged-restore/static-pods.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const variables = new Map([['ETCD_NAME', 'n1']]);

test.each([
  ['/usr/bin/etcd $DAEMON_ARGS', ['/usr/bin/etcd']],
  ['/usr/bin/etcd --name n1 --data-dir=/d', ['/usr/bin/etcd', '--name', 'n1', '--data-dir=/d']],
  [
    '/bin/bash -c GOMAXPROCS=$(nproc) /usr/bin/etcd --name="$ETCD_NAME"',
    ['/usr/bin/etcd', '--name=n1'],
  ],
  ['/usr/bin/etcd --data-dir /srv/my data', null],
  ['/bin/sh -c /usr/bin/etcd --name=$(hostname)', null],
  ['/usr/bin/docker run example.org/image /usr/local/bin/etcd --data-dir=/d', null],
  ['/usr/local/bin/e2d backup --state-dir /var/lib/etcd', null],
])('reads the command of a unit: %s', (commandLine, expected) => {
  expect(etcdCommandIn(commandLine, variables)).toEqual(expected);
});

test('reads a static pod with the paths of the host, also after it was stopped', async () => {
  const directory = join(temporaryDirectory('static-pods'), 'manifests');
  const path = join(directory, 'etcd.yaml');
  mkdirSync(directory);
  writeFileSync(join(directory, 'broken.yaml'), '{');
  writeFileSync(
    path,
    `spec:
  securityContext: { runAsUser: 7 }
  volumes: [{ name: data, hostPath: { path: /mnt/disk } }]
  containers:
  - image: example.org:5000/etcd:3.6.5-0
    command: [/usr/local/bin/etcd, --name=$(NODE), --data-dir=/data/etcd]
    env: [{ name: NODE, value: cp1 }, { name: ETCD_WAL_DIR, value: /data/wal }]
    volumeMounts: [{ name: data, mountPath: /data, subPath: sub }]
`,
  );
  await withdrawManifest(path);
  expect(await Promise.all((await readStaticPods(path)).map(memberOfPod))).toMatchObject([
    {
      ...{ name: 'cp1', dataDir: '/mnt/disk/sub/etcd', walDir: '/mnt/disk/sub/wal' },
      ...{ version: '3.6.5', owner: { uid: 7, gid: 0 }, supervisor: { kind: 'manifest', path } },
    },
  ]);
});
