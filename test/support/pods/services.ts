/** Runs alongside the control plane, and provides what a cloud would: images, S3 and volumes. */
import { setTimeout as pause } from 'node:timers/promises';
import { startS3Server } from '../s3-server/s3-server.ts';
import { waitUntil } from '../wait-until.ts';
import { backupStore, hubAddress, isKubeadmCluster, registryPort } from './layout.ts';
import { createRegistry } from './registry.ts';
import { createStorageClass, reconcileVolumes } from './volumes.ts';

createRegistry().listen(registryPort, hubAddress);
await startS3Server({
  host: hubAddress,
  buckets: [backupStore.bucket],
  credentials: [{ accessKeyId: backupStore.accessKey, secretAccessKey: backupStore.secretKey }],
});
if (!isKubeadmCluster()) await provideVolumes();

async function provideVolumes(): Promise<never> {
  await waitUntil(() => createStorageClass().then(() => true), {
    what: 'the storage class is created',
    withinMs: 300_000,
  });
  for (;;) {
    await reconcileVolumes().catch((error: unknown) => process.stderr.write(`${error}\n`));
    await pause(1000);
  }
}
