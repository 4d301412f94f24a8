import { open } from 'node:fs/promises';
import { createServer, isIPv4 } from 'node:net';
import { hostPort } from '../../../base/config/address.ts';
import { tcpListeners } from '../../../base/config/host-of.ts';
import { flagValue } from './adopt.ts';
import { allPids, readCommandLine, readOpenSockets } from './proc.ts';

interface Listener {
  /** In the kernel's hex format. */
  readonly address: string;
  readonly port: number;
  readonly inode: string;
}

const tcpListenState = '0A';
const connectionRow = /\n *\d+: \S+ \S+ (?!0A)\w\w /;
const wildcardIpv4 = '00000000';
const wildcardIpv6 = '0'.repeat(32);

/**
 * Returns a message about the first of these listen URLs that another process uses. Null if all are
 * free or the kernel does not say. It checks the kernel's tables before it tries to listen, because
 * trying occupies the port briefly. If `isExpected` accepts the listener, it returns null without
 * searching the open files of every process for it.
 */
export async function occupiedAddress(
  listenUrls: readonly string[],
  isExpected: () => Promise<boolean> = async () => false,
): Promise<string | null> {
  const listeners = await readListeners();
  for (const { host, port } of tcpListeners(listenUrls)) {
    const holder = listeners.find((one) => one.port === port && conflictsWith(one, host));
    if (holder === undefined || !(await isAddressInUse(host, port))) continue;
    if (await isExpected()) return null;
    return `${hostPort(host, port)} is in use by ${await describeListener(holder)}`;
  }
  return null;
}

async function readListeners(): Promise<readonly Listener[]> {
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map((table) => readListenerRows(`/proc/net/${table}`).catch(() => '')),
  );
  return tables.flatMap((table) => table.split('\n').slice(1).flatMap(listenerIn));
}

/**
 * The kernel lists listeners first, so this stops at the first connection. A busy machine has
 * thousands of those, and a waiting node checks every second.
 */
async function readListenerRows(path: string): Promise<string> {
  const table = await open(path);
  try {
    const buffer = Buffer.allocUnsafe(4096);
    for (let text = ''; ;) {
      const { bytesRead } = await table.read(buffer, 0, buffer.length);
      const rows = buffer.toString('latin1', 0, bytesRead);
      text += rows;
      if (bytesRead === 0 || connectionRow.test(rows)) return text;
    }
  } finally {
    await table.close();
  }
}

/** `sl local_address rem_address st tx:rx tr:when retrnsmt uid timeout inode` */
function listenerIn(line: string): readonly Listener[] {
  const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/);
  const [address = '', port = ''] = local.split(':');
  return state === tcpListenState ? [{ address, port: Number.parseInt(port, 16), inode }] : [];
}

/** Returns true if a listener conflicts with our address. A wildcard on either side always does. */
function conflictsWith({ address }: Listener, ownAddress: string): boolean {
  const wildcards = [wildcardIpv4, wildcardIpv6];
  const digits = kernelHexAddress(ownAddress);
  return wildcards.includes(address) || wildcards.includes(digits) || address === digits;
}

/** Formats an address as the kernel prints it: four-byte words in host byte order. */
function kernelHexAddress(address: string): string {
  const bytes = isIPv4(address) ? address.split('.').map(Number) : ipv6Bytes(address);
  const words = Array.from({ length: bytes.length / 4 }, (_, at) =>
    bytes.slice(at * 4, at * 4 + 4),
  );
  return words.map((word) => Buffer.from(word.reverse()).toString('hex').toUpperCase()).join('');
}

/** URLs hold IPv6 addresses in hexadecimal groups only, the longest run of zeros as `::`. */
function ipv6Bytes(address: string): readonly number[] {
  const [head = [], tail] = address.split('::').map((part) => part.split(':').filter(Boolean));
  const givenGroups = [...head, ...(tail ?? [])];
  const groups = [...head, ...Array(8 - givenGroups.length).fill('0'), ...(tail ?? [])];
  return groups.flatMap((group) => {
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 0xff];
  });
}

/** Only a real bind is conclusive: an IPv6 listener may or may not also take the IPv4 port. */
function isAddressInUse(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRINUSE'));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(false)));
  });
}

async function describeListener({ inode }: Listener): Promise<string> {
  for (const pid of await allPids()) {
    if (!(await readOpenSockets(pid)).includes(inode)) continue;
    const args = (await readCommandLine(pid)) ?? [];
    const [binary = '?'] = args;
    const [name, dataDir] = ['name', 'data-dir'].map((flag) => flagValue(args, flag));
    const etcdDetails = name && dataDir ? `, the etcd of ${name} on ${dataDir}` : '';
    return `process ${pid} (${binary})${etcdDetails}`;
  }
  // The kernel hides the processes of other users.
  return 'another process (run "ss -ltnp" as root to identify it)';
}
