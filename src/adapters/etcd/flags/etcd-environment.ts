/**
 * etcd gets only the variables that a Go program needs:
 * - No `ETCD_*`, because etcd refuses to start if a variable conflicts with a flag.
 * - No `NOTIFY_SOCKET`, because etcd would tell systemd that the service is ready.
 * - No credentials, because they would be readable through `/proc`.
 * - No proxy, because etcd would send peer traffic to it, and mistake its responses for a peer's,
 * such as "member removed".
 */
const needed = new Set([
  'PATH',
  'HOME',
  'USER',
  'TMPDIR',
  'TZ',
  'LANG',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
  'GODEBUG',
  'GOGC',
  'GOMAXPROCS',
  'GOMEMLIMIT',
  'GOTRACEBACK',
  'ETCD_UNSUPPORTED_ARCH',
]);

/** The environment for etcd: what it needs, and the variables named in `passEnv`. */
export function etcdEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  passEnv: readonly string[] = [],
): Record<string, string> {
  const asked = new Set(passEnv);
  const passed: Record<string, string> = {};
  for (const [name, value] of Object.entries(environment)) {
    if (value !== undefined && (needed.has(name) || asked.has(name))) passed[name] = value;
  }
  return passed;
}
