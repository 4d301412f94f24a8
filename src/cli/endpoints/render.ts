import { shellQuote } from '../../../machines/shell-quote.ts';
import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';

export const endpointFormats = ['etcdctl', 'env', 'json'] as const;

export type EndpointFormat = (typeof endpointFormats)[number];

/** Returns the voters that passed their last health check. Learners do not serve clients. */
export function servingMembers({
  members,
}: Pick<StatusReport, 'members'>): readonly MemberReport[] {
  return members.filter(
    ({ learner, health, problem, clientUrl }) =>
      !learner &&
      (health === 'healthy' || health === 'degraded') &&
      problem !== 'behind' &&
      clientUrl !== null,
  );
}

/**
 * Formats the members' client URLs as a value for `etcdctl --endpoints`, a shell variable, or JSON.
 * Returns null if there are no members.
 */
export function renderEndpoints(
  members: readonly MemberReport[],
  format: EndpointFormat,
): string | null {
  if (members.length === 0) return null;
  const urls = members.map(({ clientUrl }) => clientUrl).join(',');
  switch (format) {
    case 'etcdctl':
      return `${urls}\n`;
    case 'env':
      // Ordinary URLs stay unquoted, also with IPv6 brackets, because env files keep any quotes.
      return `ETCDCTL_ENDPOINTS=${/^[\w%:,./[\]-]*$/.test(urls) ? urls : shellQuote(urls)}\n`;
    case 'json':
      return `${JSON.stringify(members.map(({ name, clientUrl: url, leader }) => ({ name, url, leader })))}\n`;
  }
}
