import { randomBytes } from 'node:crypto';
import { asyncScheduler } from 'rxjs';
import type { NodeSettings } from '../../machines/node/settings.ts';
import { systemClock } from '../clock/clock.ts';
import { e2dCommit } from '../config/e2d-version.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { recordingsOf } from '../config/paths.ts';
import { redactedConfig } from '../config/redact.ts';
import { type Journal, openJournal } from '../journal/journal.ts';
import type { Log } from '../log/create-log.ts';
import type { GossipKeys } from '../peers/gossip-keys.ts';
import { ownChartHash } from './chart-hash.ts';

/** Opens the keys of gossip; null where it is not encrypted. */
export async function openGossipKeys(config: NodeConfig, log: Log): Promise<GossipKeys | null> {
  if (config.gossipKeyFile === null && config.caKeyFile === null) return null;
  const { GossipKeys } = await import('../peers/gossip-keys.ts');
  return GossipKeys.open(config, { scheduler: asyncScheduler, log });
}

/** Acts as soon as `signal` is aborted, unless `until` is before. */
export function whenAborted(signal: AbortSignal, act: () => void, until?: AbortSignal): void {
  if (signal.aborted) act();
  else signal.addEventListener('abort', act, { once: true, ...(until && { signal: until }) });
}

/** Returns what is drawn anew at every start. */
export function drawn() {
  return {
    nonce: randomBytes(8).toString('hex'),
    jitter: randomBytes(4).readUInt32BE() / 2 ** 32,
  };
}

/** Somebody reads the log of an e2d that only observes as a whole, after weeks. */
const observerLogBytes = 256 * 1024 * 1024;

/** The event log: every step is in it before any of its effects begins. */
export function recordingOf(config: NodeConfig, settings: NodeSettings, log: Log): Journal {
  return openJournal({
    folder: recordingsOf(config.stateDir),
    settings,
    config: redactedConfig(config),
    node: config.name,
    charts: { node: ownChartHash() },
    commit: e2dCommit,
    clock: systemClock,
    ...(config.observes ? { limits: { maxBytes: observerLogBytes } } : {}),
    onTrouble: (sentence) => log.error(sentence),
    onRecovered: (sentence) => log.info(sentence),
  });
}

export function recordingWarnings(journal: Journal): readonly string[] {
  const { problem } = journal.report();
  return problem === null ? [] : [`nothing is recorded: ${problem}`];
}
