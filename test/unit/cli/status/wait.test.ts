import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { serveControl } from '../../../../src/node/admin-api/control-server.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { degraded, surveying } from '../status-example.ts';

test('S24: --wait prints each new reason to wait, once', async () => {
  const directory = temporaryDirectory('wait');
  const waiting = (rule, sentence) => ({
    ...surveying,
    waitingFor: { rule, sentence, command: null },
  });
  const members = degraded.members.slice(0, 1);
  const cluster = { ...degraded.cluster, requiredSize: 1 };
  const reports = [
    waiting('S7', 'a node is missing for 1 s'),
    waiting('S7', 'a node is missing for 2 s'),
    waiting('S2', 'another cluster may be running'),
    { ...degraded, cluster, members, waitingFor: null },
  ];
  const printed = [];
  const err = async (text) => {
    if (printed.push(text) > 1) return;
    const status = () => reports.shift();
    const server = await serveControl(join(directory, 'e2d.sock'), { status });
    onTestFinished(() => server.close());
  };
  const terminal = { out: () => undefined, err, errIsTerminal: false };
  expect(await runCli(['status', '--wait', '--state-dir', directory], terminal)).toBe(0);
  expect(printed).toEqual([
    expect.stringContaining('e2d is not running'),
    expect.stringContaining('a node is missing for 1 s'),
    expect.stringContaining('another cluster may be running'),
  ]);
});
