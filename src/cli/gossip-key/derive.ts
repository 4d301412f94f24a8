import { resolve } from 'node:path';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { gossipKeyOfCa } from '../../cluster/peers/gossip-key.ts';
import type { Invocation } from '../command.ts';
import { helpOf, usageError } from '../own-flags.ts';
import { writeGossipKey } from './write.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { command, flags } = invocation;
  const environment = realHostEnvironment();
  const isOfNode = !flags.given.some(({ option }) => option === 'ca-key');
  const values = await loadValues({ help: helpOf(command), flags, isOfNode }, environment);
  const caKey = values['ca-key'];
  if (caKey === undefined) {
    throw usageError('--ca-key is required: the gossip key is derived from it.', invocation);
  }
  await writeGossipKey(await gossipKeyOfCa(resolve(environment.cwd, caKey)), invocation);
  return 0;
}
