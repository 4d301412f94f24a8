import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { unlessRefused } from '../etcd/client/etcd-fault.ts';
import { clusterRecordKey } from '../etcd/membership/keys.ts';

/** What our own etcd can be asked about itself: each holds only where the one before does. */
export type Standing = 'answers' | 'has quorum' | 'leads';

const bounds = { timeoutMs: 1_000 };

/**
 * Asks our own etcd anew: what was seen before this machine stood still may hold no more (S24). It
 * is asked who leads only behind a read through quorum, for an etcd that stood still itself goes on
 * believing that it leads.
 */
export async function standsNow(own: EtcdEndpoint, standing: Standing): Promise<boolean> {
  try {
    if (standing !== 'answers') await own.get(clusterRecordKey, bounds).catch(unlessRefused);
    const { memberId, leaderId } = await own.status(bounds);
    return standing !== 'leads' || leaderId === memberId;
  } catch {
    return false;
  }
}
