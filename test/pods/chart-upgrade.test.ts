import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { chartDirectory } from '../support/kubernetes/helm.ts';
import { firstChartReleaseCommit } from '../support/other-e2d.ts';
import { ChartRelease } from '../support/pods/chart-release.ts';
import { CheckedWriter } from '../support/pods/checked-writer.ts';
import { buildImage, buildReleasedImage } from '../support/pods/images.ts';
import { unpack } from '../unit/compatibility/releases.ts';

const setImage = (image: string) =>
  `--set-string=image.repository=${image.replace(':', ',image.tag=')}`;

test('upgrades the chart and then the image of release 0.3.0, and rolls back', async () => {
  const [oldImage, newImage] = [await buildReleasedImage(), await buildImage()];
  const release = await ChartRelease.create();
  const { namespace } = release;
  onTestFinished(() => namespace.delete());
  const oldChart = join(unpack(firstChartReleaseCommit, 'chart', namespace.directory), 'e2d');
  const small = '--set=minReadySeconds=0,resources.requests.cpu=10m';
  await namespace.helm('install', 'e2d', oldChart, setImage(oldImage), small);
  const memberIds = async () => (await release.isHealthy()).map(({ id }) => id).toSorted();
  const members = await memberIds();
  const writer = new CheckedWriter([`${release.host}:2379`]);
  onTestFinished(() => writer.stop());
  await writer.hasWritten(5);
  const expectRunning = async (image: string) => {
    expect(await memberIds()).toEqual(members);
    expect((await release.pods()).map((pod) => pod.image)).toEqual([image, image, image]);
    await writer.hasWritten(5);
    await writer.assertNothingLost();
  };
  const upgrade = ['upgrade', 'e2d', chartDirectory, '--reuse-values', '--timeout=10m'];

  await namespace.helm(...upgrade);
  await expectRunning(oldImage);
  expect((await namespace.tryHelm(...upgrade, '--set=replicaCount=1')).code).toBe(1);
  expect(await namespace.logs('job/e2d-upgrade')).toContain('Set image.tag');

  await namespace.helm(...upgrade, setImage(newImage));
  await expectRunning(newImage);

  await namespace.helm('rollback', 'e2d', '1', '--timeout=10m');
  await expectRunning(oldImage);
});
