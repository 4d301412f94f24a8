import type { VersionRange } from './hazards.ts';

/** An etcd security advisory, with its severity from the GitHub Advisory Database. */
export interface Advisory {
  readonly id: string;
  readonly severity: 'critical' | 'high' | 'moderate' | 'low';
  readonly versions: readonly VersionRange[];
  /** Describes what the vulnerability allows, and to whom. */
  readonly sentence: string;
  readonly source: string;
}

const advisoryUrl = (id: string) => `https://github.com/etcd-io/etcd/security/advisories/${id}`;

/** The advisories for the versions that e2d runs, the most severe first. */
export const advisories: readonly Advisory[] = [
  {
    id: 'CVE-2021-28235',
    severity: 'critical',
    versions: [
      { since: '3.0.0', before: '3.4.25' },
      { since: '3.5.0', before: '3.5.8' },
    ],
    sentence: 'an attacker may escalate privileges through etcd’s debug function',
    source: 'https://github.com/advisories/GHSA-gmph-wf7j-9gcm',
  },
  {
    id: 'CVE-2026-33413',
    severity: 'high',
    versions: [
      { since: '3.0.0', before: '3.4.42' },
      { since: '3.5.0', before: '3.5.28' },
      { since: '3.6.0', before: '3.6.9' },
    ],
    sentence:
      'with authentication enabled, an unauthorized client may list members, raise alarms and ' +
      'use leases',
    source: advisoryUrl('GHSA-q8m4-xhhv-38mg'),
  },
  {
    id: 'CVE-2026-73499',
    severity: 'high',
    versions: [
      { since: '3.0.0', before: '3.5.33' },
      { since: '3.6.0', before: '3.6.14' },
      { since: '3.7.0', before: '3.7.1' },
    ],
    sentence: 'a user with read access to one key may watch all keys after it',
    source: advisoryUrl('GHSA-xg4h-6gfc-h4m8'),
  },
  {
    id: 'CVE-2026-73500',
    severity: 'high',
    versions: [
      { since: '3.0.0', before: '3.5.33' },
      { since: '3.6.0', before: '3.6.14' },
      { since: '3.7.0', before: '3.7.1' },
    ],
    sentence:
      'any client that reaches a TLS port may exhaust etcd’s resources with idle connections',
    source: advisoryUrl('GHSA-6vch-q96h-7gc3'),
  },
  {
    id: 'CVE-2026-59818',
    severity: 'moderate',
    versions: [
      { since: '3.5.8', before: '3.5.32' },
      { since: '3.6.0', before: '3.6.13' },
    ],
    sentence:
      'with --listen-client-http-urls, etcd accepts certificates that --client-crl-file revokes',
    source: advisoryUrl('GHSA-3wh4-j44w-pg92'),
  },
  {
    id: 'CVE-2026-33343',
    severity: 'low',
    versions: [
      { since: '3.0.0', before: '3.4.42' },
      { since: '3.5.0', before: '3.5.28' },
      { since: '3.6.0', before: '3.6.9' },
    ],
    sentence: 'a user may access any key through a nested transaction',
    source: advisoryUrl('GHSA-rfx7-8w68-q57q'),
  },
  {
    id: 'CVE-2026-44283',
    severity: 'low',
    versions: [
      { since: '3.0.0', before: '3.4.44' },
      { since: '3.5.0', before: '3.5.30' },
      { since: '3.6.0', before: '3.6.11' },
    ],
    sentence:
      'a user may read a key’s previous value, or attach a lease, through a write in a transaction',
    source: advisoryUrl('GHSA-x35m-3gp4-4fh5'),
  },
  {
    id: 'CVE-2023-32082',
    severity: 'low',
    versions: [
      { since: '3.0.0', before: '3.4.26' },
      { since: '3.5.0', before: '3.5.9' },
    ],
    sentence: 'a user may learn the names of keys that are attached to a lease',
    source: advisoryUrl('GHSA-3p4g-rcw5-8298'),
  },
];

/** The date on which a minor version of etcd stopped getting fixes. */
interface EndOfLife {
  readonly minor: string;
  readonly since: string;
  /** The minor version to upgrade to. */
  readonly successor: string;
  readonly source: string;
}

export const endsOfLife: readonly EndOfLife[] = [
  {
    minor: '3.4',
    since: '2026-06-01',
    successor: '3.5',
    source: 'https://etcd.io/blog/2026/june-patch-release/',
  },
];
