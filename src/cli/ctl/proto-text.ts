import type { ClusterSpec, ControlCommand } from '../../../machines/control-files/control-files.ts';
import { sanitize } from '../../base/errors/sanitize.ts';

/** Formats a spec as etcd-manager-ctl does: `member_count:3 etcd_version:"3.5.7"`. */
export function specAsText({ memberCount, etcdVersion }: ClusterSpec): string {
  const fields = [
    ...(memberCount === 0 ? [] : [`member_count:${memberCount}`]),
    ...(etcdVersion === '' ? [] : [`etcd_version:${quoted(etcdVersion)}`]),
  ];
  return fields.join(' ');
}

export function commandAsText({ timestamp, clusterSpec, backup }: ControlCommand): string {
  const spec = clusterSpec === null ? '' : `cluster_spec:{${specAsText(clusterSpec)}} `;
  return `timestamp:${timestamp} restore_backup:{${spec}backup:${quoted(backup)}}`;
}

function quoted(text: string): string {
  return JSON.stringify(sanitize(text));
}
